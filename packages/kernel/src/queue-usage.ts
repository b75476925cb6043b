/**
 * The fill level of a bounded queue. A node reports this for all its queues, so that the simulator and operators can
 * monitor them.
 */
export interface QueueUsage {
  /** The queue's owner and name, such as `crm outbox`. */
  readonly queue: string;
  readonly count: number;
  readonly max: number;
}
