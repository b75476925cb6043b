/** Performs the actions with which this node gets a version of a service (`version-keeper.ts` in `services`). */
import { randomUUID } from 'node:crypto';
import { diff, jobsOf, reachabilityIn, type ServiceParts, servicesOfConfiguration } from '@systole/cib';
import { clusterAuthor } from '@systole/crm';
import { defined } from '@systole/kernel';
import { inspectionMs, systemctlOutput } from '@systole/machine/system/systemctl';
import type { TaskRunner } from '@systole/machine/task-runner';
import { type FilesOutcome, isUnitFile } from '@systole/machine/versions/file-tasks';
import type { ReleaseCommand } from '@systole/procedures/task';
import { keepsDataOn } from '@systole/services/keeper/kept-data';
import { withLocalRestart } from '@systole/services/keeper/local-instance';
import type { Work } from '@systole/services/keeper/node-keeper';
import type { ActionResult } from '@systole/services/keeper/version-keeper';
import { judgeReload } from '@systole/services/steps/reload';
import type { ReloadResult, ServiceReloadRequest } from '@systole/api';
import type { Backend } from '../../http/request/backend.ts';
import type { VersionTransfer } from './version-transfer.ts';

export interface ActionParts extends Pick<Backend, 'node' | 'request' | 'wall' | 'timeZone'> {
  readonly tasks: Pick<TaskRunner, 'query'>;
  readonly transfer: Pick<VersionTransfer, 'fetch' | 'rehearseEverywhere'>;
  readonly reloader: {
    readonly run: (request: ServiceReloadRequest) => Promise<ReloadResult>;
    readonly reloadableUnits: (name: string) => Promise<Pick<ReloadResult, 'units' | 'unsupported'>>;
    readonly canProveReload: (name: string) => Promise<boolean>;
  };
  /** The path of the driver for health checks. */
  readonly healthCheck: string;
}

/** A task that was killed could leave a second one racing with its children. The keeper reports one that takes too long. */
const noTimeout = 0;

/** `files` are the installed versions of the files of all services. @throws Error with the problem. */
export async function perform(parts: ActionParts, work: Work, files: readonly string[]): Promise<ActionResult> {
  const { service: name, kind, action } = work;
  const { node, tasks, transfer } = parts;
  const service = servicesOfConfiguration(node.cib.configuration).find((one) => one.name === name);
  const needsProof = action.type === 'install' && action.isTrial;
  const keepsData = keepsDataOn(node.cib.configuration, name, node.self);
  const subject = { service: name, version: action.version };
  const command = async (step: ReleaseCommand['step']): Promise<ActionResult> => {
    const input = { ...subject, step, files, passed: work.passed, healthCheck: parts.healthCheck };
    const result = await tasks.query<ActionResult>({ name: 'version-command', input }, noTimeout);
    return step === 'test' || step === 'once' ? result : { ...result, loadsBy: 'restart' };
  };
  const loading = async (outcome: FilesOutcome | null): Promise<ActionResult> =>
    outcome === null || outcome.isLoaded
      ? {}
      : defined({ saved: outcome.saved, loadsBy: service && (await wayToLoad(parts, service, outcome, needsProof)) });
  // An archive may have been damaged or deleted since it was fetched.
  if (['fetch', 'install', 'undo', 'test', 'once'].includes(action.type)) await transfer.fetch(action.version);
  switch (action.type) {
    case 'fetch':
      return {};
    case 'rehearse':
      await tasks.query({
        name: 'version-rehearse',
        input: { ...subject, from: action.from, isTrial: true, isMixed: false, keepsData },
      });
      return {};
    case 'install':
      if (kind === 'release') return work.isRedundant ? { loadsBy: 'restart' } : await command('run');
      return await loading(
        await tasks.query({ name: 'version-install', input: { ...action, service: name, keepsData } }, noTimeout),
      );
    case 'undo':
      if (kind === 'release') return await command('undo');
      return await loading(await tasks.query({ name: 'version-undo', input: subject }, noTimeout));
    case 'test':
      return await command('test');
    case 'once':
      // Only its exit status shows that the command has ended by itself.
      return await command('once').catch((error: unknown) => ({
        problem: (error as Error).message,
        isInterrupted: true,
      }));
    default:
      return service === undefined ? {} : defined({ problem: await act(parts, service, action.type) });
  }
}

/**
 * A reload applies neither a unit file nor an environment file, and most programs survive one with files that they could not start with.
 * It is harmless, so it also follows a version that has changed nothing here.
 */
async function wayToLoad(
  { node, reloader }: ActionParts,
  { name, servers }: ServiceParts,
  { changed }: FilesOutcome,
  needsProof: boolean,
): Promise<ActionResult['loadsBy']> {
  // Each run of a job reads the files, and a restart would interrupt the present one.
  if (jobsOf(node.cib.configuration).some((job) => job.schedule !== undefined && servers.includes(job.resource)))
    return undefined;
  const { units, unsupported } = await reloader.reloadableUnits(name);
  if (changed.length === 0) return units.length > 0 ? 'reload' : undefined;
  if (units.length === 0 || unsupported.length > 0 || changed.some(isUnitFile)) return 'restart';
  if (needsProof && !(await reloader.canProveReload(name))) return 'restart';
  const shown = await systemctlOutput(inspectionMs, 'show', '--property=EnvironmentFiles', '--', ...units);
  return changed.some((path) => shown.includes(`=${path} (`)) ? 'restart' : 'reload';
}

/** Returns the problem, if any. */
async function act(
  { node, request, reloader, wall, timeZone }: ActionParts,
  service: ServiceParts,
  type: 'check' | 'reload' | 'restart' | 'cleanUp',
): Promise<string | undefined> {
  const { cib, self } = node;
  const { name } = service;
  if (type === 'check' || type === 'reload') {
    const result = await reloader.run({ name, step: type, id: randomUUID(), nodes: [self] });
    const { problems } = judgeReload(
      { name, order: [self], verdicts: reachabilityIn(cib), isForced: false },
      self,
      result,
    );
    return problems.length === 0
      ? undefined
      : `the ${type === 'check' ? 'standby check' : type} failed: ${problems.join('; ')}`;
  }
  if (type === 'cleanUp') {
    for (const resource of service.servers) {
      const answer = await request({ type: 'cleanUp', resource, node: self, isWhole: false });
      if (!answer.ok) return `its failures could not be cleared: ${answer.message}`;
    }
    return undefined;
  }
  const answer = await request({
    type: 'change',
    change: diff(cib, withLocalRestart(cib, { now: wall(), timeZone }, self, service)),
    user: clusterAuthor,
    command: `restart ${name} on ${self} with its current version`,
    origin: { type: 'service', verb: 'deploy', service: name },
    ifEpoch: cib.version.epoch,
  });
  // The keeper asks again, unless the instance has been restarted.
  return answer.ok || answer.code === 'conflict' ? undefined : `its restart was refused: ${answer.message}`;
}
