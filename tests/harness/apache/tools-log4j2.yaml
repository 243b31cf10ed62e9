Configuration:
  # The stream of the moment: java/Tools.java gives every tool a stderr of its own.
  Appenders: {Console: {name: ERR, target: SYSTEM_ERR, follow: true, PatternLayout: {pattern: "[%d] %p %m (%c)%n"}}}
  Loggers: {Root: {level: WARN, AppenderRef: {ref: ERR}}}
