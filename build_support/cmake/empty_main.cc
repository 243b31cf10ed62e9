// Weak, because a module for tests may link doctest's.
[[gnu::weak]] int main() { return 0; }
