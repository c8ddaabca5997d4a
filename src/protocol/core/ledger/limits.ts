// The limits that the leader observes and the wire schemas enforce.

/** The maximum number of members of a swarm at one time. The leader has a connection to each. */
export const maxMembers = 1_000

/** The largest swarm that is not a crowd. Its peers all connect to each other and hear each other's assignments. */
export const maxFullMesh = 16

/** The maximum size of a team. The team head sends the model to every member, so a larger cluster has several teams. */
export const maxTeam = 16

/** The maximum number of returned intervals in one round. A round returns fewer, so they do not pile up. */
export const maxReturnedIntervals = 6

/** The maximum size of a download that times a link. */
export const maxFillerBytes = 4 * 2 ** 20
