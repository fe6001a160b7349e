// What an operator may have to accept as lost (docs/operations/production.md, "Most replicas are lost"), as the node implements it.

/** Undefined where the asked node can't tell: another one may. */
export interface LossAdmin {
  losses(): Promise<Losses | undefined>
  /** Resolves when what is accepted is durable; leaders are elected by and by. */
  acceptLoss(request: LossRequest): Promise<AcceptedLosses | undefined>
}

export interface Losses {
  /** Nodes whose new disks wait, since too few nodes are whole to vouch for what the lost ones held. */
  readonly newDisks: readonly number[]
  /** Those without a leader. While the metadata log has none, it alone is known. */
  readonly partitions: readonly LeaderlessPartition[]
}

export interface PartitionName {
  readonly topic: string
  readonly partition: number
}

export interface LeaderlessPartition extends PartitionName {
  readonly replicas: readonly {
    readonly node: number
    /** It lost what it held; null: it does not answer. */
    readonly lost: boolean | null
    /** Of what it holds, exclusive. */
    readonly logEnd: number | null
  }[]
  /** Null: loss can be accepted. Else why not, and what to do instead. */
  readonly why: string | null
}

export interface LossRequest {
  readonly newDisks: readonly number[]
  readonly partitions: readonly PartitionName[]
}

export interface AcceptedLosses {
  readonly newDisks: readonly number[]
  /** A leader will have an epoch above this one. */
  readonly partitions: readonly (PartitionName & { readonly epoch: number })[]
  readonly refused: readonly (PartitionName & { readonly why: string })[]
}
