// Loaded by mocha for tests that stay on this machine. Reading extra certificates delays the start of every process.
delete process.env.NODE_EXTRA_CA_CERTS
