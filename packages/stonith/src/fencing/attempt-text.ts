/** The failed attempts of a fencing operation, and their wording. */

export interface FailedAttempt {
  readonly device: string;
  readonly reason: string;
  /** The node that ran the device's agent, if any did. */
  readonly executor?: string;
}

/** One sentence for each device and reason, because several nodes usually get the same response from a device. */
export const describeAttempts = (attempts: readonly FailedAttempt[]): readonly string[] =>
  [...Map.groupBy(attempts, ({ device, reason }) => JSON.stringify([device, reason])).values()].map((alike) => {
    const executors = [...new Set(alike.flatMap(({ executor }) => executor ?? []))];
    const [{ device, reason }] = alike as [FailedAttempt];
    return `${device}${executors.length === 0 ? '' : ` on ${executors.join(', ')}`}: ${reason}`;
  });
