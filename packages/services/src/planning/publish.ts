/** Plans `service publish` and `rollback`, which make this node's files of a service, or an earlier version, current on all nodes. */
import type { NewVersion } from '@systole/api';
import { attributesOn, type Cib, nodeFacts, readFact, versionsOf } from '@systole/cib';
import { defined, indented, listed, printable, sh, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { definitionOf } from '../definition/stored.ts';
import { planRollout, rolloutClaim } from '../keeper/plan-rollout.ts';
import { serviceNamed } from '../parts.ts';
import { plansOf, together } from '../steps/rollout-plan.ts';
import { isCovered, sharedPaths } from '../versions/file-tree.ts';
import { describeKept } from '../versions/kept.ts';
import type { PublishCommand } from './command.ts';
import { needNoObjection } from './first-files.ts';
import { effectOfLoading } from './interruptions.ts';
import type { Publication, ServicePlan } from './plan.ts';
import { ask, needQuorum, type Planner, type Planning } from './planner.ts';

type Created = NewVersion & { readonly service: string };

const listedChangesMax = 20;

const describeChanges = ({ changes }: NewVersion): string =>
  indented([
    ...changes.slice(0, listedChangesMax).map(({ path, change }) => `${change} ${printable(path)}`),
    ...(changes.length > listedChangesMax ? [`and ${changes.length - listedChangesMax} more`] : []),
  ]);

/** The services that list any of the paths, with the given one first. A path has one content, so they all get a new version. */
function affectedBy({ configuration }: Cib, { name, paths: given = [] }: PublishCommand) {
  const { files: own } = definitionOf(configuration, serviceNamed(configuration, name).name);
  if (own === undefined)
    throw refused(
      `${name} has no files to publish. To list them, run: ${sh`systole service set ${name}`} --files PATH`,
    );
  const wanted = given.length === 0 ? own : given;
  const unlisted = wanted.find((path) => !isCovered(path, own));
  if (unlisted !== undefined) throw refused(`${unlisted} is not among the files of ${name}: ${own.join(', ')}`);
  const others = [...versionsOf(configuration)].flatMap(([service, { files }]) => {
    if (service === name || files === undefined) return [];
    const { files: paths = [] } = definitionOf(configuration, service);
    const read = sharedPaths(wanted, paths);
    return read.length === 0 ? [] : { service, paths, read };
  });
  return [{ service: name, paths: own, read: wanted }, ...others];
}

function* createVersions({ cib, status: { node }, isForced, isDryRun }: Planner, publication: PublishCommand) {
  const affected = affectedBy(cib, publication);
  const all: Created[] = [];
  for (const { service, paths, read } of affected) {
    const own = readFact(attributesOn(cib, node), nodeFacts.versions, service)?.files;
    const isCurrent = own?.version === versionsOf(cib.configuration).get(service)?.files;
    if (
      !isCurrent &&
      !isForced &&
      publication.restores === undefined &&
      (all.length === 0 || own?.state !== 'excluded')
    )
      throw refused(
        `${node} does not have the current files of ${service}, so publishing its own could revert later changes. Run the command on another node, or use --force`,
      );
    const [first] = all;
    const restoring =
      first?.restored === undefined
        ? { restores: publication.restores }
        : { restores: first.restored, restoresFrom: first.service };
    const others = affected.flatMap((one) => (one.service === service ? [] : one.service));
    const files = { paths, read, replacesEdits: isForced, ...defined(restoring) };
    const created = yield* ask('createVersion', {
      name: service,
      files,
      isDryRun,
      ...(others.length > 0 && { others }),
    });
    if (publication.reviewed !== undefined && publication.reviewed[service] !== created.digest)
      throw new SystoleError(
        'conflict',
        `the files of ${service} have changed since the preview, so they were not published; review them again`,
      );
    all.push({ ...created, service });
  }
  return all;
}

/** A reload or a restart reads every file, whether it has been published or not. */
const otherEdits = (
  { status }: Planner,
  { paths = [], restores }: PublishCommand,
  changed: readonly Created[],
): readonly string[] =>
  (status.versions ?? []).flatMap(({ service, node, drift }) => {
    const isRead = (path: string): boolean =>
      node === status.node && restores === undefined && (paths.length === 0 || isCovered(path, paths));
    const edits = changed.some((one) => one.service === service)
      ? (drift?.paths ?? []).filter((one) => !isRead(one))
      : [];
    return edits.length === 0
      ? []
      : `warning: ${service} on ${node} has also loaded the unpublished edits of ${printable(listed(edits))}`;
  });

export function* planPublish(planner: Planner, command: PublishCommand): Planning<ServicePlan> {
  const { cib, status, present, isForced, isDryRun } = planner;
  const { name, restores } = command;
  needQuorum(planner, 'publishing files');
  const all = yield* createVersions(planner, command);
  const changed = all.filter(({ changes }) => changes.length > 0 || isForced);
  const publications = all.map((one): Publication => {
    const { service, changes, restored, kept } = one;
    const isChanged = changed.includes(one);
    const current = versionsOf(cib.configuration).get(service)?.files;
    const version = isChanged ? (isDryRun ? undefined : one.version) : current;
    return { service, changed: isChanged, changes, ...defined({ version, restored, kept }) };
  });
  const [[own, ...others], [first]] = [publications, changed];
  const kept = isDryRun && own?.kept ? `\nThese versions are kept:${indented(describeKept(own.kept))}` : '';
  const previewing = (text: string) => ({
    differences: [],
    preview: { facts: { ...own, others }, text: text + kept },
    digests: Object.fromEntries(all.map(({ service, digest = '' }) => [service, digest])),
  });
  const source = restores === undefined ? status.node : undefined;
  if (first === undefined) {
    const text = `the files ${source === undefined ? 'of that version' : `on ${source}`} match the current version of ${name}; nothing to publish`;
    return { action: 'unchanged', ...previewing(text) };
  }
  const parts = (service: string) => serviceNamed(cib.configuration, service);
  const rollout = together(
    changed.map(({ service, version }) =>
      planRollout(cib, present, parts(service), { kind: 'files', version, source, replacesEdits: isForced }),
    ),
  );
  for (const [index, created] of changed.entries())
    needNoObjection(planner, created, plansOf(rollout)[index]?.planned ?? []);
  const names = listed(changed.map(({ service }) => service));
  const how = `from ${source ?? `version ${first.restored}`}${isForced ? ', replacing local edits on other nodes' : ''}`;
  const what = `the files of ${names} ${how}${first.changes.length === 0 ? '.' : `:${describeChanges(first)}`}`;
  const effects = isDryRun ? changed.map(({ service }) => effectOfLoading(planner, parts(service))) : [];
  const remarks = [
    ...plansOf(rollout).flatMap(({ service, roll }) =>
      roll === undefined ? `warning: ${service} is not running, so no start has tested its files` : [],
    ),
    ...(isForced ? [] : otherEdits(planner, command, changed)),
    ...(isForced ? [] : (status.versions ?? []))
      .filter(({ service, loss }) => loss !== undefined && changed.some((one) => one.service === service))
      .map(
        ({ service, node }) =>
          `warning: ${node} was skipped, because it has lost the files of ${service}; see systole status`,
      ),
  ];
  const claim = rolloutClaim(rollout, status.node, restores === undefined ? 'publish' : 'rollback');
  return {
    action: 'changed',
    ...previewing(`The command would publish ${what}${effects.map(({ text }) => text).join('')}`),
    steps: effects.flatMap(({ steps }) => steps),
    announcement: `Publishing ${what}`,
    work: { type: 'publish', claim, rollout, publications, remarks },
  };
}
