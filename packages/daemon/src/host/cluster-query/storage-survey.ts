/** Adds this node's disks, and the addresses of the other members, to a survey that asks about storage. */
import type { ServiceSurvey, ServiceSurveyRequest, StorageSurvey } from '@systole/api';
import { defined } from '@systole/kernel';
import type { TaskRunner } from '@systole/machine/task-runner';
import { type MembershipSources, membershipOf } from '@systole/status/membership';

export interface StorageSource {
  readonly storage: {
    readonly reply: (question: string, work: () => Promise<StorageSurvey>) => Promise<StorageSurvey | undefined>;
  };
}

interface Parts extends Pick<MembershipSources, 'node' | 'now'> {
  readonly tasks: Pick<TaskRunner, 'query'>;
  readonly surveyor: StorageSource;
}

/** Has no `storage` while the inspection is in progress. @throws Error if it has failed. */
export async function surveyStorage(
  { node, now, tasks, surveyor }: Parts,
  { storage: input }: ServiceSurveyRequest,
): Promise<Pick<ServiceSurvey, 'storage' | 'peers'>> {
  if (input === undefined) return {};
  const [link] = membershipOf({ node, now, ownAddress: () => undefined }).links;
  const peers = (link?.peers ?? []).flatMap(({ node: name, address }) => (address ? [[name, address] as const] : []));
  const inspect = () => tasks.query<StorageSurvey>({ name: 'volume-survey', input });
  const storage = await surveyor.storage.reply(JSON.stringify(input), inspect);
  return { ...defined({ storage }), peers: Object.fromEntries(peers) };
}
