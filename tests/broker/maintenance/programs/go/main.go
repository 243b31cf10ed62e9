// The applications of applications.py with franz-go and sarama.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"time"
)

const feed = "feed"

var (
	servers   []string
	openTime  time.Duration
	tlsConfig = &tls.Config{RootCAs: x509.NewCertPool()}
	keys      = make(chan string, 100_000)
)

var applications = map[string]func(name string) error{
	"franz-go-producer": franzProduce,
	"franz-go-group":    franzConsume,
	"franz-go-copier":   franzCopy,
	"sarama-producer":   saramaProduce,
	"sarama-group":      saramaConsume,
	"sarama-copier":     saramaCopy,
}

func report(name, event string, detail any) {
	fmt.Println(name, event, strings.ReplaceAll(fmt.Sprintf("%s", detail), "\n", " "))
}

func main() {
	servers = strings.Split(os.Args[1], ",")
	authority, err := os.ReadFile(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	tlsConfig.RootCAs.AppendCertsFromPEM(authority)
	if openTime, err = time.ParseDuration(os.Args[3] + "ms"); err != nil {
		log.Fatal(err)
	}
	for _, name := range os.Args[4:] {
		go func() {
			for {
				report(name, "error", applications[name](name))
				time.Sleep(time.Second)
			}
		}()
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		keys <- input.Text()
	}
}
