/** Runs the shell commands that operate the cluster or edit its configuration, for the console. Each line is one command. */
import type { Cib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '../draft/draft.ts';
import { definitionWords } from '../grammar/parse.ts';
import { LanguageProblem } from '../text/problem.ts';
import { completeWord, Session } from '../session.ts';
import { didYouMean } from '../text/suggest.ts';
import { type Statement, readText } from '../text/words.ts';
import { assignValue, beginStandby, endStandby, setMaintenance, setNodeAttribute, standbyArguments } from './edits.ts';
import { findResource } from './find.ts';
import { ban, move, readTarget, withMovedResource } from './move.ts';
import { type AttributeUpdate, namedNodes, type OperationFacts } from './operation.ts';
import { clearPlacement } from './placement.ts';
import { setResourceMaintenance, setResourceMeta, setRole } from './resource-meta.ts';
import { relocateResources, restartResources } from './restart.ts';
import { clearService, startService, stopService } from './service.ts';

type Facts = OperationFacts & Pick<Cib, 'status'>;

/**
 * Statements that the console does not support because they have effects outside the configuration, with the reason for
 * each.
 */
const outside: Readonly<Record<string, string>> = {
  filter: 'it runs a program',
  load: 'it reads a file on the node',
  save: 'it writes a file on the node',
  edit: 'it starts an editor',
  erase: 'it deletes everything',
  commit: 'a draft is always applied as a whole',
  refresh: 'a draft is always discarded as a whole',
};

/** @throws SystoleError, LanguageProblem or LanguageProblems, in which case none of the lines may be applied. */
export function editByLines(
  { configuration, status }: Cib,
  lines: readonly string[],
  facts: OperationFacts,
): { readonly draft: Draft; readonly attributes: readonly AttributeUpdate[] } {
  const attributes: AttributeUpdate[] = [];
  const session = new Session(configuration, {
    readFile: (path) => {
      throw new LanguageProblem(`the console cannot read files: ${path}`, { code: 'refused' });
    },
  });
  for (const [index, line] of lines.entries()) {
    const { statements } = readText(line, `line ${index + 1}`);
    if (statements.length === 0) throw new SystoleError('invalid', `line ${index + 1} is empty`);
    for (const statement of statements)
      attributes.push(...(execute(session, statement, line, { ...facts, status }) ?? []));
  }
  return { draft: session.draft, attributes };
}

function execute(session: Session, statement: Statement, line: string, facts: Facts): ReturnType<LineCommand['edit']> {
  const words = statement.words.map(({ text }) => text);
  const [level = '', command = '', ...args] = words;
  const act = commands[`${level} ${command}`];
  if (level === 'configure') {
    const word = completeWord(command) ?? command;
    const why = outside[word];
    if (why !== undefined) throw new SystoleError('invalid', `the console does not support "${word}": ${why}`);
    const [id = ''] = args;
    // The console edits an existing definition by sending it back modified.
    if (isDefinition(word) && session.draft.find(id) !== undefined)
      session.edit([], line.replace(/^[ \t]*configure\s+/m, ''), statement.source.name);
    else session.execute({ ...statement, words: statement.words.slice(1) });
    return;
  }
  if (act === undefined) {
    const known = [...Object.keys(commands), 'configure'];
    const given = `${level} ${command}`.trim();
    throw new SystoleError('invalid', `the console does not support "${given}"${didYouMean(given, known)}`);
  }
  const [min, max] = act.count;
  if (args.length < min || args.length > max)
    throw new SystoleError('invalid', `usage: ${level} ${command} ${act.usage}`);
  return act.edit(session.draft, args, facts);
}

const isDefinition = (word: string): boolean => definitionWords.some((one) => one === word);

interface LineCommand {
  readonly usage: string;
  readonly count: readonly [min: number, max: number];
  readonly edit: (draft: Draft, args: readonly string[], facts: Facts) => readonly AttributeUpdate[] | void;
}

const many = 64;

const nodeCommand = (edit: LineCommand['edit']): LineCommand => ({ usage: '[NODE …]', count: [0, many], edit });
const resourceCommand = (edit: LineCommand['edit']): LineCommand => ({ usage: 'RESOURCE …', count: [1, many], edit });

const commands: Readonly<Record<string, LineCommand>> = {
  'node standby': nodeCommand((draft, args, facts) => {
    const { names, isTransient } = standbyArguments(args);
    return beginStandby(draft, namedNodes(names, facts), isTransient);
  }),
  'node online': nodeCommand((draft, args, facts) => endStandby(draft, namedNodes(args, facts), facts.status)),
  'node maintenance': nodeCommand((draft, args, facts) =>
    setNodeAttribute(draft, namedNodes(args, facts), 'maintenance', 'true'),
  ),
  'node ready': nodeCommand((draft, args, facts) =>
    setNodeAttribute(draft, namedNodes(args, facts), 'maintenance', undefined),
  ),
  'resource start': resourceCommand((draft, ids) => setRole(draft, ids, 'Started')),
  'resource stop': resourceCommand((draft, ids) => setRole(draft, ids, 'Stopped')),
  'resource promote': resourceCommand((draft, ids) => setRole(draft, ids, 'Promoted')),
  'resource demote': resourceCommand((draft, ids) => setRole(draft, ids, 'Unpromoted')),
  'resource restart': resourceCommand(restartResources),
  'resource manage': resourceCommand((draft, ids) => setResourceMeta(draft, ids, 'is-managed', 'true')),
  'resource unmanage': resourceCommand((draft, ids) => setResourceMeta(draft, ids, 'is-managed', 'false')),
  'resource maintenance': { usage: 'RESOURCE on|off', count: [1, 2], edit: setResourceMaintenance },
  'resource param': {
    usage: 'RESOURCE set NAME VALUE | RESOURCE delete NAME',
    count: [3, 4],
    edit: (draft, [id = '', verb, name = '', value]) => {
      if (verb !== (value === undefined ? 'delete' : 'set'))
        throw new SystoleError('invalid', 'expected "set NAME VALUE" or "delete NAME"');
      assignValue(draft, findResource(draft, id), 'parameters', name, value);
    },
  },
  'resource move': {
    usage: 'RESOURCE [NODE] [DURATION|keep]',
    count: [1, 3],
    edit: (draft, args, facts) => void move(draft, readTarget(withMovedResource(draft, args), facts)),
  },
  'resource ban': {
    usage: 'RESOURCE [NODE] [DURATION]',
    count: [1, 3],
    edit: (draft, args, facts) => ban(draft, readTarget(args, facts)),
  },
  'resource relocate': {
    usage: 'run',
    count: [1, 1],
    edit: (draft, [action], facts) => {
      if (action !== 'run') throw new SystoleError('invalid', 'usage: resource relocate run');
      relocateResources(draft, facts);
    },
  },
  'resource clear': {
    usage: 'RESOURCE [NODE]',
    count: [1, 2],
    edit: (draft, [id = '', node]) => clearPlacement(draft, id, node),
  },
  'service start': { usage: 'NAME', count: [1, 1], edit: (draft, [name = '']) => startService(draft, name) },
  'service stop': { usage: 'NAME', count: [1, 1], edit: (draft, [name = '']) => stopService(draft, name) },
  'service clear': {
    usage: 'NAME [NODE]',
    count: [1, 2],
    edit: (draft, [name = '', node]) => clearService(draft, name, node),
  },
  'maintenance on': { usage: '', count: [0, 0], edit: (draft) => setMaintenance(draft, true) },
  'maintenance off': { usage: '', count: [0, 0], edit: (draft) => setMaintenance(draft, false) },
};
