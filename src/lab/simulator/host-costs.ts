// How long a simulated GPU waits for its host. docs/measurements.md says how these times were measured.

export interface HostCosts {
  /** In each step: the batch is sent to the trainer and unpacked there. */
  readonly requestMs: { readonly fixed: number; readonly wholeBatch: number }
  /** In each call of the trainer: the first batch is packed, and the parameters go to the device and back. */
  readonly callMs: number
}

const measuredMs = { request: { fixed: 2.3, wholeBatch: 8 }, packing: 37, copyingMillion: 4.5 }

export const hostCosts = (parameters: number): HostCosts => ({
  requestMs: measuredMs.request,
  callMs: measuredMs.packing + (measuredMs.copyingMillion * parameters) / 1e6,
})
