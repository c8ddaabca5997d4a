// Loaded by mocha for tests that stay on this machine. Reading extra certificates triples the time in which Node 20 starts.
delete process.env.NODE_EXTRA_CA_CERTS
