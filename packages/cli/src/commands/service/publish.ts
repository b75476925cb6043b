/** `systole service publish`: makes this node's files of a service the current version on all nodes. */
import { resolve } from 'node:path';
import { attributesOn, nodeFacts, readFact, versionsOf } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { definitionOf } from '@systole/services/definition/stored';
import { planRollout } from '@systole/services/keeper/plan-rollout';
import { serviceNamed } from '@systole/services/parts';
import { isCovered, sharedPaths } from '@systole/services/versions/file-tree';
import { present } from '../../host/time-zone.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { describeLoading } from './interruptions.ts';
import { inTurn } from './procedure.ts';
import { announce } from './report.ts';
import { createFiles, describeChanges, runRollout } from './versions.ts';

/** The contents of the files, by service. */
type Digests = Readonly<Record<string, string>>;

export async function publish(context: Context, args: readonly string[]): Promise<void> {
  await publishFiles(context, args);
}

/**
 * Other services that list the same paths follow, so that they load the change, and no node gets their older copy.
 *
 * @param reviewed The result of the dry run that the operator has confirmed.
 */
export async function publishFiles(
  context: Context,
  [name = '', ...given]: readonly string[],
  reviewed?: Digests,
): Promise<Digests> {
  const digests: Record<string, string> = {};
  const review = (service: string, digest = ''): void => {
    digests[service] = digest;
    if (reviewed !== undefined && reviewed[service] !== digest)
      throw new SystoleError(
        'conflict',
        `the files of ${service} have changed since the preview, so they were not published; review them again`,
      );
  };
  const { configuration } = await liveCib(context);
  const { files: paths } = definitionOf(configuration, serviceNamed(configuration, name).name);
  if (paths === undefined)
    throw refused(
      `${name} has no files to publish. To list them, run: ${sh`systole service set ${name}`} --files PATH`,
    );
  const read = given.length === 0 ? paths : given.map((path) => resolve(path));
  const own = await publishOne(context, name, read, review);
  const others: (typeof own)[] = [];
  for (const [other, { files }] of versionsOf(configuration)) {
    if (other === name || files === undefined) continue;
    const shared = sharedPaths(read, definitionOf(configuration, other).files ?? []);
    if (shared.length > 0) others.push(await publishOne(context, other, shared, review));
  }
  context.answer(
    { ...own.facts, others: others.map(({ facts }) => facts) },
    [own, ...others].map(({ text }) => text).join('\n'),
  );
  return digests;
}

function publishOne(
  context: Context,
  name: string,
  read: readonly string[],
  review: (service: string, digest?: string) => void,
) {
  const { isForced, isDryRun } = context.options;
  return inTurn(context, 'service-publish', name, async () => {
    const [cib, status] = [await liveCib(context), await context.client.status()];
    if (cib.header.hasQuorum !== true) throw new SystoleError('noQuorum', '"service publish" requires quorum');
    const { node: source } = status;
    const service = serviceNamed(cib.configuration, name);
    const { files: paths = [] } = definitionOf(cib.configuration, name);
    const unlisted = read.find((path) => !isCovered(path, paths));
    if (unlisted !== undefined) throw refused(`${unlisted} is not among the files of ${name}: ${paths.join(', ')}`);
    const current = versionsOf(cib.configuration).get(name)?.files;
    const own = readFact(attributesOn(cib, source), nodeFacts.versions, name)?.files;
    if (own?.version !== current && !isForced)
      throw refused(
        `${source} does not have the current files of ${name}, so publishing its own could revert later changes. Run the command on another node, or use --force`,
      );
    const created = await createFiles(context, name, { paths, read, replacesEdits: isForced });
    const { version, changes, digest } = created;
    review(name, digest);
    if (changes.length === 0 && !isForced)
      return {
        facts: { service: name, changed: false, version: current, changes },
        text: `the files on ${source} match the current version of ${name}; nothing to publish`,
      };
    const plan = planRollout(cib, present(), service, { kind: 'files', version, source });
    const what = `the files of ${name} from ${source}${isForced ? ', replacing local edits on other nodes' : ''}${changes.length === 0 ? '.' : `:${describeChanges(created)}`}`;
    if (isDryRun)
      return {
        facts: { service: name, changed: true, changes },
        text: `The command would publish ${what}${describeLoading(context, cib, status, service)}`,
      };
    announce(context, `Publishing ${what}`);
    const nodes = await runRollout(context, plan, status);
    return {
      facts: { service: name, changed: true, version, changes, nodes },
      text: `The files of ${name} were published to ${nodes.join(', then to ')} (version ${version}).`,
    };
  });
}
