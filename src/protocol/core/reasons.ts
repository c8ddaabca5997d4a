// The reasons in reports that views tell apart from all others.

/** Why a peer leads if nobody led before it: the run is new, or was stopped. */
export const startReasons = { founded: 'it founded the run', resumed: 'there was no leader' } as const

/** Why a member leaves if nothing is wrong. */
export const stoppedByUser = 'stopped by its user'
