// Runs tasks one at a time. The runtime chains promises itself, because what a simulation's seed gives depends on the
// order of microtasks, which a library may change in any release.

export function inTurn(): <Result>(work: () => Promise<Result> | Result) => Promise<Result> {
  let last: Promise<unknown> = Promise.resolve()
  return (work) => {
    const done = last.then(work)
    last = done.then(
      () => {},
      () => {},
    )
    return done
  }
}
