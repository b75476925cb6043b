/** Makes the operator say where a service that runs on one node at a time keeps its data. What the nodes find is only a suggestion. */
import { formatBytes, printable, sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { declaredStorage } from '@systole/services/definition/effects';
import { fits } from '@systole/services/definition/options';
import type { Surveys } from '@systole/services/definition/preflight';
import type { ServiceRequest } from '@systole/services/definition/request';
import { isAnonymousVolume } from '@systole/services/state/service-data';
import { foundDirectories } from '@systole/services/volume/setup-choice';
import type { Context } from '../../shell/context.ts';
import { surveyStorage } from './volume-survey.ts';

const declarations = [
  ['local-data', 'it stays on one node; the service runs only there, and waits if that node is down'],
  ['shared-data', 'it is on storage that every node reaches, such as NFS'],
  ['no-data', 'the service needs none of its local files after a failover'],
] as const;

const listOf = (rows: readonly (readonly [string, string])[]): string =>
  rows.map(([word, meaning]) => `\n  ${word.padEnd(13)}  ${meaning}`).join('');

function replicationOptions(directories: readonly string[]): string {
  if (directories.some(isAnonymousVolume))
    return '--data DIRECTORY --disk DEVICE, after you have replaced each anonymous volume with a directory';
  return `${directories.map((path) => sh`--data ${path}`).join(' ') || '--data DIRECTORY'} --disk DEVICE`;
}

/** The only device that is unused on two nodes. */
async function spareDisk(context: Context, name: string) {
  const found = await surveyStorage(context, name, { directories: [], disks: [], findsSpares: true }, []);
  const spares = Map.groupBy(
    found.flatMap((one) => one.storage.spares),
    ({ path }) => path,
  );
  const [[disk] = [], second] = [...spares.values()].filter((all) => all.length >= 2);
  return second === undefined ? disk : undefined;
}

/** Returns the request with the operator's answer. @throws SystoleError `refused` if there is none. */
export async function withDataChoice(
  context: Context,
  request: ServiceRequest,
  surveys: Surveys,
): Promise<ServiceRequest> {
  const { terminal, options } = context;
  const { name, definition, storage, named } = request;
  if (definition.stateless || storage !== undefined || declaredStorage(definition) !== undefined) return request;
  const directories = [...new Set(foundDirectories(surveys))];
  const found = printable(
    directories.length === 0
      ? `No data of ${name} was found, but the search can miss some.`
      : `${name} keeps data in ${directories.join(', ')}, and possibly elsewhere.`,
  );
  const replication = printable(replicationOptions(directories));
  const choices = declarations.filter(([option]) => fits(definition, option));
  const mayReplicate = fits(definition, 'data');
  const refusal = refused(
    `${name} was not added: specify where it keeps its data. ${found} Choose one of these options:` +
      (mayReplicate ? `\n  ${replication}${listOf([['', 'it is replicated between two nodes']])}` : '') +
      listOf(choices.map(([option, meaning]) => [`--${option}`, meaning])),
    { directories },
  );
  if (!terminal.isInteractive || options.isForced || options.isDryRun) throw refusal;
  const canReplicate = mayReplicate && directories.length > 0 && !directories.some(isAnonymousVolume);
  const disk = canReplicate ? await spareDisk(context, name) : undefined;
  const answers: (readonly [string, string])[] = [
    [
      'cancel',
      `change nothing${mayReplicate ? `. To replicate the data, repeat the command with ${replication}` : ''}`,
    ],
    ...choices,
  ];
  if (disk !== undefined)
    answers.push([
      'replicate',
      `replicate it between two nodes, on their unused disk ${disk.path} (${formatBytes(disk.bytes)})`,
    ]);
  const answer = await terminal.ask(
    `${found}${listOf(answers)}\nWhere does ${name} keep its data?`,
    answers.map(([word]) => word),
  );
  if (answer === 'replicate' && disk !== undefined)
    return { ...request, storage: { directories, disks: [{ path: disk.path }] } };
  const [flag] = choices.find(([option]) => option === answer) ?? [];
  if (flag === undefined) throw refusal;
  return { ...request, definition: { ...definition, [flag]: true }, named: new Set([...named, flag]) };
}
