/** Gathers the facts for the replicated volume of `service add --data` and `service set --data`. */
import { clusterOption, type Volume, type VolumeCopy } from '@systole/cib';
import { sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import type { Surveys } from '../definition/preflight.ts';
import { diskOn, type ServiceRequest, type StorageRequest } from '../definition/request.ts';
import { unchanged } from '../volume/checks.ts';
import type { VolumePlan } from '../volume/plan.ts';
import {
  chooseSetup,
  clusterProblems,
  foundDirectories,
  planSetup,
  projectOf,
  setupObjections,
} from '../volume/setup-choice.ts';
import type { Planner, Planning } from './planner.ts';
import { fencingProblem } from './checks.ts';
import { directoriesOf } from './volume-request.ts';
import { espProblems, firewallProblems, newCopyId, newSuffix, surveyStorage } from './volume-survey.ts';

/** @throws SystoleError `refused`. With `--force`, the `risks` are only warnings. */
export function needNoProblems(
  planner: Planner,
  what: string,
  problems: readonly string[],
  risks: readonly string[],
): void {
  if (problems.length > 0 || (risks.length > 0 && !planner.isForced)) throw unchanged(what, [...problems, ...risks]);
  for (const text of risks) planner.remark(`warning: ${text}`);
}

/** Call it after the other checks, which cover the kernels and the addresses. @throws SystoleError `refused` */
export function* needEsp(
  planner: Planner,
  what: string,
  { name, port }: Volume,
  pair: Parameters<typeof espProblems>[3],
): Planning {
  needNoProblems(planner, what, yield* espProblems(planner, name, port, pair), []);
}

/**
 * @param active The nodes on which the cluster runs the service. Undefined for a new service.
 * @throws SystoleError `refused` with all problems.
 */
export function* planVolume(
  planner: Planner,
  request: ServiceRequest,
  storage: StorageRequest,
  surveys: Surveys,
  active?: readonly string[],
): Planning<VolumePlan> {
  const [{ name }, { configuration }] = [request, planner.cib];
  const directories = directoriesOf(
    storage,
    planner.directory,
    projectOf(request) === undefined ? [] : foundDirectories(surveys),
  );
  const members = planner.status.nodes.filter(({ kind }) => kind === 'member');
  const question = {
    directories,
    disks: storage.disks.map(({ path }) => path),
    findsSpares: storage.disks.length === 0,
  };
  // A node that does not answer may be the one with the data.
  const named = [storage.source, ...storage.disks.map(({ node }) => node)];
  const needed = members.map((one) => one.name).filter((node) => storage.source === undefined || named.includes(node));
  const found = yield* surveyStorage(planner, name, question, needed);
  const choice = chooseSetup({ configuration, request, storage, directories, surveys, members, found, active });
  const nodes = choice.pair.map(({ node }) => node);
  const fencing = yield* fencingProblem(clusterOption(configuration, 'fencing-enabled') ? nodes : []);
  const { problems, risks } = setupObjections(choice);
  const what = `replicate the data of ${name}`;
  needNoProblems(
    planner,
    what,
    [...clusterProblems(configuration, planner.settings, fencing), ...problems],
    [...risks, ...(yield* firewallProblems(name, choice.numbers.port, choice.pair, nodes))],
  );
  const plan = planSetup(choice, { suffix: newSuffix(planner), ids: [newCopyId(planner), newCopyId(planner)] });
  if (plan.volume.encrypt === true) yield* needEsp(planner, what, plan.volume, choice.pair);
  return plan;
}

/** For a repeated command. @throws SystoleError `refused` unless the service has the volume that the options describe. */
export function* needSameVolume(planner: Planner, volume: Volume, storage: StorageRequest): Planning {
  const { name, copies } = volume;
  const directories = directoriesOf(storage, planner.directory, volume.directories);
  if (directories.join('\n') !== volume.directories.toSorted().join('\n'))
    throw refused(
      `${name} already replicates ${volume.directories.join(', ')}. To change the directories, run ${sh`systole service remove ${name}`}, which copies the data back, and add it again`,
    );
  const disks = [...storage.disks.map(({ path }) => path), ...copies.map(({ disk }) => disk)];
  const found = yield* surveyStorage(planner, name, { directories: [], disks }, []);
  const differs = ({ node, disk }: VolumeCopy): boolean => {
    const facts = found.find((one) => one.node === node)?.storage.disks;
    const stable = (path: string): string | undefined => facts?.find((one) => one.path === path)?.stablePath;
    return stable(diskOn(storage, node) ?? disk) !== stable(disk);
  };
  if (
    copies.some(differs) ||
    storage.disks.some(({ node }) => node !== undefined && !copies.some((one) => one.node === node))
  )
    throw refused(
      `${name} already has a volume on ${copies.map(({ node, disk }) => `${disk} of ${node}`).join(' and ')}. To change that, see: systole service replace-disk --help, or replace-node`,
    );
}
