// What a peer asks of an engine that adds up a team's gradients by itself, with torch.distributed.

export const groupBackends = ['nccl', 'gloo'] as const
export type GroupBackend = (typeof groupBackends)[number]

/** What an engine brings to a group: a rank for each of its GPUs, or one for the CPU. */
export interface GroupSupport {
  readonly backend: GroupBackend
  readonly ranks: number
}

/** What ranks tell each other in order to connect. To a peer, keys and values are just text. */
export type StoreEntries = Readonly<Record<string, string>>

export interface MeetingRequest {
  /** Begins a new group, in place of the last one. */
  readonly plan?: {
    /** The number of ranks of each member, and which member this is. */
    readonly ranks: readonly number[]
    readonly place: number
    /** This machine's IP address in its cluster. */
    readonly address: string
    readonly seconds: number
  }
  readonly entries: StoreEntries
}

export interface MeetingReply {
  /** The new entries of this machine's ranks. */
  readonly entries: StoreEntries
  readonly isOver: boolean
  readonly failure: string | null
}

/**
 * Lets an engine form a group.
 *
 * @param relay passes this machine's new entries on, and returns those that have come from others; null to give up
 */
export async function meeting(
  meet: (request: MeetingRequest) => Promise<MeetingReply>,
  plan: MeetingRequest['plan'],
  relay: (entries: StoreEntries) => StoreEntries | null,
): Promise<MeetingReply> {
  let reply = await meet({ plan, entries: {} })
  // This machine's own ranks hear of each other in the same way.
  for (let heard = relay(reply.entries); heard !== null && !reply.isOver; heard = relay(reply.entries))
    reply = await meet({ entries: { ...heard, ...reply.entries } })
  return reply
}

/** A member's terms for the next step in its group. */
export interface GroupTurn {
  /** How long the step may take before the group is given up. */
  readonly seconds: number
  /** Whether this member's time is up with that step. */
  readonly isLast: boolean
}

/** Describes the sum of a step's gradients, which stays on the device. All members get the same figures. */
export interface GroupSum {
  readonly members: readonly {
    readonly loss: number
    /** Of its mean gradient. With several ranks, this is an upper bound. */
    readonly norm: number
    readonly targets: number
    readonly isLast: boolean
    /** With the sum of the others' gradients. */
    readonly cosine: number
  }[]
  /** Of the team's mean gradient. */
  readonly norm: number
  /** How long this member waited for the sum, after its own backward pass. */
  readonly waitedMs: number
}

export type GroupOutcome = GroupSum | { readonly failure: string }

export interface GroupVerdict {
  /** Set if the sum is sound, to this member's loss. Otherwise it takes the step alone. */
  readonly loss?: number
  /** Whether the round ends with this step. */
  readonly isLast: boolean
  /** Null once the members take their own steps. */
  readonly next: GroupTurn | null
}

/** Judges a step of a round whose team has a group. @param outcome null for a step that is taken alone */
export type JudgeStep = (outcome: GroupOutcome | null) => Promise<GroupVerdict>
