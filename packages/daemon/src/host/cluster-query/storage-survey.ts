/** Adds this node's disks, and the addresses of the other members, to a survey that asks about storage. */
import type { ServiceSurvey, ServiceSurveyRequest, StorageSurveyRequest } from '@systole/api';
import { type MembershipSources, membershipOf } from '@systole/status/membership';
import type { TaskRunner } from '../tasks/task-runner.ts';

export interface StorageSource {
  readonly storage: {
    readonly reply: (
      tasks: Pick<TaskRunner, 'query'>,
      input: StorageSurveyRequest,
    ) => Promise<Pick<ServiceSurvey, 'storage'>>;
  };
}

interface Parts extends Pick<MembershipSources, 'node' | 'now'> {
  readonly tasks: Pick<TaskRunner, 'query'>;
  readonly surveyor: StorageSource;
}

export async function surveyStorage(
  { node, now, tasks, surveyor }: Parts,
  { storage: input }: ServiceSurveyRequest,
): Promise<Pick<ServiceSurvey, 'storage' | 'peers'>> {
  if (input === undefined) return {};
  const [link] = membershipOf({ node, now, ownAddress: () => undefined }).links;
  const peers = (link?.peers ?? []).flatMap(({ node: name, address }) => (address ? [[name, address] as const] : []));
  return { ...(await surveyor.storage.reply(tasks, input)), peers: Object.fromEntries(peers) };
}
