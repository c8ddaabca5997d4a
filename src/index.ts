// The public API: `import { createPeer, simulate, trace } from 'skein'`.
export type { AssignmentId, Brand, Hash, Index, PeerId, RunId, Term, Version } from './base/ids.js'
export { type ErrorKind, exitCodes, UserError } from './base/user-error.js'
export type { EventRecord, Report } from './core/reports.js'
export type {
  Attribute,
  Attributes,
  ElementType,
  Graph,
  NamedValue,
  Node,
  Source,
  Value,
} from './engine/trace/graph.js'
export type { TensorSpec, Tensors } from './engine/trace/trace.js'
export type { FaultRecord, RecoveredRecord, RunRecord } from './faults/records.js'
export type { Measures, Point } from './lab/measures.js'
export {
  type Compiled,
  type CompileOptions,
  compile,
  type Program,
  trace,
  type Values,
} from './library/compile.js'
export { createPeer, type Peer, type PeerRequest } from './library/peer.js'
export { type Simulation, type SimulationRequest, simulate } from './library/simulate.js'
export type { SwarmDescription } from './library/swarm.js'
export type { PeerOutcome } from './node/options/peer-options.js'
export type { AddressSource, Attempt } from './ports/paths.js'
export type { MemoryReport } from './ports/trainer.js'
