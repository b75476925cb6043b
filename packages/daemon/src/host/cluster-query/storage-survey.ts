/** Adds this node's disks, and the addresses of the other members, to a survey that asks about storage. */
import type { ServiceSurvey, ServiceSurveyRequest } from '@systole/api';
import { type MembershipSources, membershipOf } from '@systole/status/membership';
import type { ServiceSurveyor } from '../readiness/service-surveyor.ts';
import type { TaskRunner } from '../tasks/task-runner.ts';

interface Parts extends Pick<MembershipSources, 'node' | 'now'> {
  readonly tasks: Pick<TaskRunner, 'query'>;
  readonly surveyor: Pick<ServiceSurveyor, 'storage'>;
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
