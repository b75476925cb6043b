/** Inspects this node's disks and directories for a replicated volume. A task does it, because a disk may hang. */
import type { ServiceSurvey, ServiceSurveyRequest, StorageSurvey } from '@systole/api';
import { type MembershipSources, membershipOf } from '@systole/status/membership';
import type { TaskRunner } from '../tasks/task-runner.ts';

interface Parts extends Pick<MembershipSources, 'node' | 'now'> {
  readonly tasks: Pick<TaskRunner, 'query'>;
}

export async function surveyStorage(
  { node, now, tasks }: Parts,
  { storage: input }: ServiceSurveyRequest,
): Promise<Pick<ServiceSurvey, 'storage' | 'peers'>> {
  if (input === undefined) return {};
  const [link] = membershipOf({ node, now, ownAddress: () => undefined }).links;
  const peers = (link?.peers ?? []).flatMap(({ node: name, address }) => (address ? [[name, address] as const] : []));
  return {
    storage: await tasks.query<StorageSurvey>({ name: 'volume-survey', input }),
    peers: Object.fromEntries(peers),
  };
}
