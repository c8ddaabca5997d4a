// The part of a status that says who leads and votes, for a peer that knows nothing of that yet.
export const blankStatus = {
  epoch: 0,
  term: 0,
  leader: null,
  leads: null,
  voters: null,
  next: null,
  tolerance: null,
  version: 0,
  committed: 0,
}
