/** Makes the operator say where a service that runs on one node at a time keeps its data. What the nodes find is only a suggestion. */
import { formatBytes, printable, sh, SystoleError } from '@systole/kernel';
import { declaredStorage } from '../definition/effects.ts';
import { fits } from '../definition/options.ts';
import type { Surveys } from '../definition/preflight.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { isAnonymousVolume } from '../state/service-data.ts';
import { foundDirectories } from '../volume/setup-choice.ts';
import type { Choice } from './plan.ts';
import type { Planner, Planning } from './planner.ts';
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
function* spareDisk(planner: Pick<Planner, 'random'>, name: string) {
  const found = yield* surveyStorage(planner, name, { directories: [], disks: [], findsSpares: true }, []);
  const spares = Map.groupBy(
    found.flatMap((one) => one.storage.spares),
    ({ path }) => path,
  );
  const [[disk] = [], second] = [...spares.values()].filter((all) => all.length >= 2);
  return second === undefined ? disk : undefined;
}

export class ChoiceNeeded extends SystoleError {
  readonly choice: Choice | undefined;

  constructor(message: string, directories: readonly string[], choice?: Choice) {
    super('refused', message, { details: { directories, option: 'no-data' } });
    this.choice = choice;
  }
}

/** @throws ChoiceNeeded unless the request says where the data is. */
export function* needDataChoice(
  planner: Pick<Planner, 'mayAsk' | 'random'>,
  { name, definition, storage }: ServiceRequest,
  surveys: Surveys,
): Planning {
  if (definition.stateless || storage !== undefined || declaredStorage(definition) !== undefined) return;
  const directories = [...new Set(foundDirectories(surveys))];
  const found = printable(
    directories.length === 0
      ? `No data of ${name} was found, but the search can miss some.`
      : `${name} keeps data in ${directories.join(', ')}, and possibly elsewhere.`,
  );
  const replication = printable(replicationOptions(directories));
  const choices = declarations.filter(([option]) => fits(definition, option));
  const mayReplicate = fits(definition, 'data');
  const refusal =
    `${name} was not added: specify where it keeps its data. ${found} Choose one of these options:` +
    (mayReplicate ? `\n  ${replication}${listOf([['', 'it is replicated between two nodes']])}` : '') +
    listOf(choices.map(([option, meaning]) => [`--${option}`, meaning]));
  if (!planner.mayAsk) throw new ChoiceNeeded(refusal, directories);
  const canReplicate = mayReplicate && directories.length > 0 && !directories.some(isAnonymousVolume);
  const disk = canReplicate ? yield* spareDisk(planner, name) : undefined;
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
  throw new ChoiceNeeded(refusal, directories, {
    question: `${found}${listOf(answers)}\nWhere does ${name} keep its data?`,
    answers: [
      { word: 'cancel' },
      ...choices.map(([word]) => ({ word, options: { [word]: true } })),
      ...(disk === undefined ? [] : [{ word: 'replicate', options: { data: directories, disk: [disk.path] } }]),
    ],
  });
}
