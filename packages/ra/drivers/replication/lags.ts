/** Publishes the lag of the standbys, and the age of the data of a server that cannot be promoted. */
import { formatLags } from '../../src/replication/lags.ts';
import type { Member } from '../../src/replication/member.ts';
import { timesOf } from '../../src/replication/primary.ts';
import type { Instance } from './instance.ts';

async function publish(
  { bootMarks, cluster, resource }: Instance,
  name: string,
  value: string | undefined,
): Promise<void> {
  const mark = `${name}-${resource}`;
  if (value === undefined && !bootMarks.has(mark)) return;
  bootMarks.set(mark, '');
  if ((await cluster.setValue(`${resource}-${name}`, value)) && value === undefined) bootMarks.delete(mark);
}

/**
 * Follows every monitor and stop, so that a former primary withdraws its report.
 *
 * @param surveyedAt When the monitor began.
 */
export async function reportLags(instance: Instance, member: Member, surveyedAt: number): Promise<void> {
  const { marks } = instance;
  await publish(
    instance,
    'lag',
    marks.has('promoted') ? formatLags(timesOf(member, 'in-sync'), surveyedAt) : undefined,
  );
  await publish(instance, 'current-at', marks.get('current-at'));
}
