// Loaded by mocha into each of its processes. Before Node 23, the first use of `mock.timers` warns that they are
// experimental, which concerns only these tests. All other warnings are still shown.
process.emitWarning = new Proxy(process.emitWarning, {
  apply(emit, self, given) {
    if (!String(given[0]).includes('MockTimers API')) Reflect.apply(emit, self, given)
  },
})
