/** Runs the shell commands that only edit the configuration, for the console. Each line of a draft is one command. */
import { type Configuration, INFINITY } from '@systole/cib';
import { parseDuration, SystoleError } from '@systole/kernel';
import type { Draft } from '../draft.ts';
import { definitionWords } from '../parse.ts';
import { LanguageProblem } from '../problem.ts';
import { completeWord, Session } from '../session.ts';
import { didYouMean } from '../suggest.ts';
import { hasField, readValue, withValue } from '../values.ts';
import { type Statement, readText } from '../words.ts';
import { setMaintenance, setNodeAttribute } from './edits.ts';
import { findResource, namesWithin, untagged } from './find.ts';
import { banResource, clearPlacement, moveResource } from './placement.ts';
import { setResourceMeta, setRole } from './resource-meta.ts';

/** The cluster state that a command may need. */
export interface LineFacts {
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly nodes: () => readonly string[];
  /** How long the last stop of a resource took, in milliseconds. */
  readonly stopMs: (resource: string) => number | undefined;
  /** Returns the nodes on which a resource is running or promoted. */
  readonly placesOf: (resource: string) => readonly string[];
}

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
export function editByLines(base: Configuration, lines: readonly string[], facts: LineFacts): Draft {
  const session = new Session(base, {
    readFile: (path) => {
      throw new LanguageProblem(`the console cannot read files: ${path}`, { code: 'refused' });
    },
  });
  for (const [index, line] of lines.entries()) {
    const { statements } = readText(line, `line ${index + 1}`);
    if (statements.length === 0) throw new SystoleError('invalid', `line ${index + 1} is empty`);
    for (const statement of statements) execute(session, statement, line, facts);
  }
  return session.draft;
}

function execute(session: Session, statement: Statement, line: string, facts: LineFacts): void {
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
      session.load(line.replace(/^[ \t]*configure\s+/m, ''), statement.source.name, 'update');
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
  act.edit(session.draft, args, facts);
}

const isDefinition = (word: string): boolean => definitionWords.some((one) => one === word);

interface LineCommand {
  readonly usage: string;
  readonly count: readonly [min: number, max: number];
  readonly edit: (draft: Draft, args: readonly string[], facts: LineFacts) => void;
}

const many = 64;

/** @throws SystoleError `notFound`, suggesting the closest name. */
function checkNodes(names: readonly string[], { nodes }: LineFacts): void {
  for (const name of names)
    if (!nodes().includes(name))
      throw new SystoleError('notFound', `there is no node "${name}"${didYouMean(name, nodes())}`);
}

const nodeCommand = (name: 'standby' | 'maintenance', value: string | undefined): LineCommand => ({
  usage: 'NODE …',
  count: [1, many],
  edit: (draft, nodes, facts) => {
    checkNodes(nodes, facts);
    setNodeAttribute(draft, nodes, name, value);
  },
});

const resourceCommand = (edit: LineCommand['edit']): LineCommand => ({ usage: 'RESOURCE …', count: [1, many], edit });

/** `RESOURCE [NODE] [DURATION]` */
function targetOf(args: readonly string[], facts: LineFacts): { readonly node?: string; readonly until?: number } {
  const found: { node?: string; until?: number } = {};
  for (const arg of args.slice(1)) {
    const duration = facts.nodes().includes(arg) ? undefined : parseDuration(arg);
    if (duration?.ok === true) found.until = facts.now + duration.value;
    else {
      checkNodes([arg], facts);
      found.node = arg;
    }
  }
  return found;
}

const commands: Readonly<Record<string, LineCommand>> = {
  'node standby': nodeCommand('standby', 'on'),
  'node online': nodeCommand('standby', undefined),
  'node maintenance': nodeCommand('maintenance', 'true'),
  'node ready': nodeCommand('maintenance', undefined),
  'resource start': resourceCommand((draft, ids) => {
    endRestarts(draft, ids);
    setRole(draft, ids, 'Started');
  }),
  'resource stop': resourceCommand((draft, ids) => setRole(draft, ids, 'Stopped')),
  'resource promote': resourceCommand((draft, ids) => setRole(draft, ids, 'Promoted')),
  'resource demote': resourceCommand((draft, ids) => setRole(draft, ids, 'Unpromoted')),
  'resource restart': resourceCommand((draft, ids, facts) => {
    if (ids.at(-1) === restartIsOver) endRestarts(draft, ids.slice(0, -1));
    else for (const id of untagged(draft, ids)) restart(draft, id, facts);
  }),
  'resource manage': resourceCommand((draft, ids) => setResourceMeta(draft, ids, 'is-managed', 'true')),
  'resource unmanage': resourceCommand((draft, ids) => setResourceMeta(draft, ids, 'is-managed', 'false')),
  'resource maintenance': {
    usage: 'RESOURCE on|off',
    count: [1, 2],
    edit: (draft, [id = '', state = 'on']) => {
      if (state !== 'on' && state !== 'off')
        throw new SystoleError('invalid', `maintenance: expected on or off, found "${state}"`);
      setResourceMeta(draft, [id], 'maintenance', String(state === 'on'));
    },
  },
  'resource param': {
    usage: 'RESOURCE set NAME VALUE | RESOURCE delete NAME',
    count: [3, 4],
    edit: (draft, [id = '', verb, name = '', value]) => {
      if (verb !== (value === undefined ? 'delete' : 'set'))
        throw new SystoleError('invalid', 'expected "set NAME VALUE" or "delete NAME"');
      const item = findResource(draft, id);
      if (!hasField(item, 'parameters')) throw new SystoleError('invalid', `${id} has no parameters`);
      draft.update(withValue(item, 'parameters', name, value));
    },
  },
  'resource move': {
    usage: 'RESOURCE [NODE] [DURATION]',
    count: [1, 3],
    edit: (draft, args, facts) => {
      const [id = ''] = args;
      moveResource(draft, id, { ...targetOf(args, facts), at: facts.placesOf(id) });
    },
  },
  'resource ban': {
    usage: 'RESOURCE [NODE] [DURATION]',
    count: [1, 3],
    edit: (draft, args, facts) => {
      const [id = ''] = args;
      const { node, until } = targetOf(args, facts);
      const places = node === undefined ? facts.placesOf(id) : [node];
      const [only] = places;
      if (only === undefined || places.length > 1)
        throw new SystoleError('invalid', `specify the node to ban ${id} from`);
      banResource(draft, id, { node: only, ...(until === undefined ? {} : { until }) });
    },
  },
  'resource clear': {
    usage: 'RESOURCE [NODE]',
    count: [1, 2],
    edit: (draft, [id = '', node]) => clearPlacement(draft, id, node),
  },
  'maintenance on': { usage: '', count: [0, 0], edit: (draft) => setMaintenance(draft, true) },
  'maintenance off': { usage: '', count: [0, 0], edit: (draft) => setMaintenance(draft, false) },
};

// --- restarting ------------------------------------------------------------------------------------------------

/** The final argument of `resource restart` that ends the stop phase and lets the resources start again. */
export const restartIsOver = '(done)';
const restartSet = (id: string): string => `cli-restart-${id}`;
const restartMinMs = 60_000;

/**
 * Restarts a resource with a single change, so that it completes even if the client disconnects: the resource is
 * stopped by a rule that expires. A client that sees it stopped can end the rule early.
 */
function restart(draft: Draft, id: string, { now, stopMs }: LineFacts): void {
  const until = now + Math.max(restartMinMs, 2 * (stopMs(id) ?? 0));
  for (const each of namesWithin(draft, [id])) {
    // A member's own target-role would override the container's.
    if (each === id || readValue(findResource(draft, each), 'meta', 'target-role') !== undefined)
      stopUntil(draft, each, until);
  }
}

function stopUntil(draft: Draft, id: string, until: number): void {
  const item = findResource(draft, id);
  if (!('meta' in item.value)) return;
  const set = {
    id: restartSet(id),
    score: INFINITY,
    rule: {
      id: `${restartSet(id)}-rule`,
      booleanOp: 'and' as const,
      expressions: [
        {
          type: 'date' as const,
          id: `${restartSet(id)}-until`,
          operation: 'lt' as const,
          end: new Date(until).toISOString().replace(/\.\d+Z$/, 'Z'),
        },
      ],
    },
    pairs: [{ id: `${restartSet(id)}-role`, name: 'target-role', value: 'Stopped' }],
  };
  endRestart(draft, id);
  const fresh = findResource(draft, id);
  const value = fresh.value as typeof item.value;
  draft.update({ ...fresh, value: { ...value, meta: [set, ...value.meta] } } as typeof fresh);
}

function endRestarts(draft: Draft, ids: readonly string[]): void {
  for (const id of namesWithin(draft, untagged(draft, ids))) endRestart(draft, id);
}

/** Removes the rule that a restart added. */
function endRestart(draft: Draft, id: string): void {
  const item = findResource(draft, id);
  if (!('meta' in item.value)) return;
  const meta = item.value.meta.filter((set) => set.id !== restartSet(id));
  if (meta.length < item.value.meta.length) draft.update({ ...item, value: { ...item.value, meta } } as typeof item);
}
