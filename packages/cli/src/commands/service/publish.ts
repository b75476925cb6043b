/** `systole service publish` and `rollback`: make this node's files of a service, or an earlier version, current on all nodes. */
import { resolve } from 'node:path';
import type { NewVersion, StatusReport } from '@systole/api';
import { attributesOn, type Cib, nodeFacts, readFact, versionsOf } from '@systole/cib';
import { defined, indented, listed, sh, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { definitionOf } from '@systole/services/definition/stored';
import { planRollout } from '@systole/services/keeper/plan-rollout';
import { serviceNamed } from '@systole/services/parts';
import { plansOf, together } from '@systole/services/steps/rollout-plan';
import { isCovered, sharedPaths } from '@systole/services/versions/file-tree';
import { describeKept } from '@systole/services/versions/kept';
import { present } from '../../host/time-zone.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { describeLoading } from './interruptions.ts';
import { inTurn } from './procedure.ts';
import { announce } from './report.ts';
import { describeChanges, needNoObjection, runRollout } from './versions.ts';

/** The contents of the files, by service. */
type Digests = Readonly<Record<string, string>>;

interface Publication {
  readonly name: string;
  /** The default is all paths of the service. */
  readonly given?: readonly string[];
  /** The earlier version that takes the place of this node's files. */
  readonly restores?: string;
  /** The result of the dry run that the operator has confirmed. */
  readonly reviewed?: Digests | undefined;
}

type Created = NewVersion & { readonly service: string };

export async function publish(context: Context, [name = '', ...given]: readonly string[]): Promise<void> {
  await publishFiles(context, { name, given });
}

export async function rollback(context: Context, [name = '', restores = 'previous']: readonly string[]): Promise<void> {
  await publishFiles(context, { name, restores });
}

/** The services that list any of the paths, with the given one first. A path has one content, so they all get a new version. */
function affectedBy({ configuration }: Cib, { name, given = [] }: Publication) {
  const { files: own } = definitionOf(configuration, serviceNamed(configuration, name).name);
  if (own === undefined)
    throw refused(
      `${name} has no files to publish. To list them, run: ${sh`systole service set ${name}`} --files PATH`,
    );
  const wanted = given.length === 0 ? own : given.map((path) => resolve(path));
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

async function createVersions(context: Context, cib: Cib, node: string, publication: Publication) {
  const { isForced, isDryRun } = context.options;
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
    const created = await context.client.createVersion({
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

export function publishFiles(context: Context, publication: Publication): Promise<Digests> {
  return inTurn(context, 'service-publish', publication.name, async () => {
    const [cib, status] = [await liveCib(context), await context.client.status()];
    if (cib.header.hasQuorum !== true) throw new SystoleError('noQuorum', 'publishing files requires quorum');
    const all = await createVersions(context, cib, status.node, publication);
    const isChanged = ({ changes }: Created): boolean => changes.length > 0 || context.options.isForced;
    const { text, nodes } = await install(context, cib, status, all.filter(isChanged), publication);
    const [own, ...others] = all.map((one) => {
      const { service, changes, restored, kept } = one;
      const current = versionsOf(cib.configuration).get(service)?.files;
      const result = isChanged(one) ? nodes && { version: one.version, nodes } : { version: current };
      return { service, changed: isChanged(one), changes, ...result, ...defined({ restored, kept }) };
    });
    const kept =
      context.options.isDryRun && own?.kept ? `\nThese versions are kept:${indented(describeKept(own.kept))}` : '';
    context.answer({ ...own, others }, text + kept);
    return Object.fromEntries(all.map(({ service, digest = '' }) => [service, digest]));
  });
}

/** `nodes` are absent if nothing was installed. */
async function install(
  context: Context,
  cib: Cib,
  status: StatusReport,
  changed: readonly Created[],
  { name, restores }: Publication,
): Promise<{ readonly text: string; readonly nodes?: readonly string[] }> {
  const { isForced, isDryRun } = context.options;
  const [first] = changed;
  const source = restores === undefined ? status.node : undefined;
  if (first === undefined)
    return {
      text: `the files ${source === undefined ? 'of that version' : `on ${source}`} match the current version of ${name}; nothing to publish`,
    };
  const parts = (service: string) => serviceNamed(cib.configuration, service);
  const plan = together(
    changed.map(({ service, version }) =>
      planRollout(cib, present(), parts(service), { kind: 'files', version, source, replacesEdits: isForced }),
    ),
  );
  for (const [index, created] of changed.entries())
    needNoObjection(context, created, plansOf(plan)[index]?.planned ?? []);
  const names = listed(changed.map(({ service }) => service));
  const how = `from ${source ?? `version ${first.restored}`}${isForced ? ', replacing local edits on other nodes' : ''}`;
  const what = `the files of ${names} ${how}${first.changes.length === 0 ? '.' : `:${describeChanges(first)}`}`;
  if (isDryRun) {
    const loading = changed.map(({ service }) => describeLoading(context, cib, status, parts(service)));
    return { text: `The command would publish ${what}${loading.join('')}` };
  }
  announce(context, `Publishing ${what}`);
  const nodes = await runRollout(context, plan, status, restores === undefined ? 'publish' : 'rollback');
  for (const { service } of plansOf(plan).filter(({ roll }) => roll === undefined))
    context.remark(`warning: ${service} is not running, so no start has tested its files`);
  for (const { service, node, loss } of isForced ? [] : (status.versions ?? []))
    if (loss !== undefined && changed.some((one) => one.service === service))
      context.remark(`warning: ${node} was skipped, because it has lost the files of ${service}; see systole status`);
  const lines = changed.map(
    ({ service, version }) =>
      `The files of ${service} were published to ${nodes.join(', then to ')} (version ${version}).`,
  );
  return { text: lines.join('\n'), nodes };
}
