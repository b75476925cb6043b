/** Turns a correct statement into one with a typical mistake. Shared by the simulator and the tests on real daemons. */
import { between, pick } from '../determinism/random-choices.ts';
import type { Line, Setting, Statement, ValueKind } from './statement.ts';

const mistakeKinds = ['word', 'unit', 'case', 'duplicate', 'deleted', 'oversized'] as const;

export interface Mistake {
  readonly kind: (typeof mistakeKinds)[number];
  readonly statement: Statement;
  /** What was mistyped, for logs. */
  readonly text: string;
  /** Part of the statement can have no effect, so the change must be refused or answered with a warning. */
  readonly mustBeReported: boolean;
  /** The setting that is wrong, if the mistake is in one. */
  readonly at?: { readonly line: Line; readonly setting: Setting };
}

const durationNames = /(?:interval|timeout|delay)$/;

/**
 * Builds a line, as in `line('op monitor', 'interval=10s')`. Parameters are free text; the kind of any other value is
 * inferred.
 */
export function line(head: string, ...pairs: readonly string[]): Line {
  const [section, operation] = head.split(' ') as [Line['section'], string?];
  const settings = pairs.map((pair): Setting => {
    const [name = '', value = ''] = pair.split('=');
    const kind: ValueKind =
      section === 'params' ? 'text' : durationNames.test(name) ? 'duration' : /^\d+$/.test(value) ? 'number' : 'word';
    return { name, value, kind };
  });
  return { section, ...(operation === undefined ? {} : { operation }), settings };
}

/** Correct statements that apply to the whole cluster and disturb no resource. */
export const clusterStatements = (node: string): readonly Statement[] => [
  {
    keyword: 'property',
    id: 'tuning',
    subject: '',
    lines: [
      line(
        'set',
        'batch-limit=20',
        'cluster-delay=60s',
        'start-failure-is-fatal=true',
        'symmetric-cluster=true',
        'stop-all-resources=false',
        'placement-strategy=default',
      ),
    ],
  },
  {
    keyword: 'rsc_defaults',
    id: 'resource-tuning',
    subject: '',
    lines: [line('set', 'migration-threshold=5', 'is-managed=true', 'target-role=Started')],
  },
  {
    keyword: 'op_defaults',
    id: 'operation-tuning',
    subject: '',
    lines: [line('set', 'timeout=30s', 'record-pending=true')],
  },
  { keyword: 'node', id: node, subject: '', lines: [line('set', 'standby=false', 'maintenance=false')] },
];

type Choose = <T>(choices: readonly T[]) => T;

/** Drops, doubles or swaps letters. The first letter is kept, so that the result is not another valid word. */
function misspelt(word: string, choose: Choose): string {
  const positions = Array.from(word.matchAll(/[a-z]/gi), ({ index }) => index).filter((index) => index > 0);
  const at = choose(positions.length === 0 ? [0] : positions);
  const [head, letter, tail] = [word.slice(0, at), word.charAt(at), word.slice(at + 1)];
  const doubled = head + letter + letter + tail;
  const swapped = head + tail.charAt(0) + letter + tail.slice(1);
  const result = word.length < 4 ? doubled : choose([head + tail, doubled, swapped]);
  return result === word ? doubled : result;
}

const otherCase = (word: string): string => (word === word.toUpperCase() ? word.toLowerCase() : word.toUpperCase());

const validUnits = ['', 'ms', 'sec', 'secs', 'seconds', 'm', 'min', 'mins', 'h', 'days'];
const invalidUnits = ['x', 'y', '%', ',5'];

interface Edit {
  readonly setting: Setting;
  readonly mustBeReported: boolean;
}

/**
 * Applies a mistake to one setting. Free text is only ever extended, so that a mistyped path stays in its directory.
 */
function editOf(kind: Mistake['kind'], setting: Setting, choose: Choose): Edit {
  const { name, value } = setting;
  const named = (other: string): Edit => ({ setting: { ...setting, name: other }, mustBeReported: true });
  const valued = (other: string, mustBeReported: boolean): Edit => ({
    setting: { ...setting, value: other },
    mustBeReported,
  });
  switch (kind) {
    case 'unit': {
      const unit = choose([...validUnits, ...invalidUnits]);
      return valued(`${Number.parseInt(value, 10)}${unit}`, invalidUnits.includes(unit));
    }
    case 'case':
      return setting.kind === 'text' || setting.kind === 'number' || choose([true, false])
        ? named(otherCase(name))
        : valued(otherCase(value), false);
    case 'oversized':
      if (setting.kind === 'text') return valued(value + 'x'.repeat(choose([300, 60_000, 70_000])), false);
      return setting.kind === 'word'
        ? valued(value.repeat(choose([100, 20_000])), true)
        : valued(
            value.replace(/^\d+/, (digits) => digits + '0'.repeat(choose([3, 6, 30]))),
            false,
          );
    default:
      if (choose([true, false])) return named(misspelt(name, choose));
      if (setting.kind === 'text') return valued(`${value}o`, false);
      return valued(setting.kind === 'word' ? misspelt(value, choose) : `o${value}`, true);
  }
}

/** An agent with a part missing, misspelt or in the wrong case; a constraint for a resource or node that does not exist. */
function subjectMistake(kind: Mistake['kind'], statement: Statement, choose: Choose): Mistake {
  const separator = statement.keyword === 'location' ? ' ' : ':';
  const parts = statement.subject.split(separator);
  const index = choose([...parts.keys()]);
  const part = parts[index] ?? '';
  const isAgent = separator === ':';
  const edited =
    kind === 'deleted' && isAgent
      ? parts.slice(1)
      : parts.with(index, kind === 'case' && isAgent ? otherCase(part) : misspelt(part, choose));
  const subject = edited.join(separator);
  return { kind, statement: { ...statement, subject }, text: `${statement.id}: ${subject}`, mustBeReported: true };
}

/** A different value that is valid and harmless wherever the first is. */
function otherValue({ value, kind }: Setting): string {
  if (kind === 'word') return otherCase(value);
  return kind === 'text' ? `${value}2` : value.replace(/^\d+/, (digits) => String(Number(digits) + 1));
}

/** The same `seed` and `index` give the same mistake. */
export function mistakeIn(statements: readonly Statement[], seed: number, index: number): Mistake {
  let draws = 0;
  const choose: Choose = (choices) => pick(choices, seed, 'mistake', index, draws++);
  const statement = choose(statements);
  const { id, lines, subject } = statement;
  const places = lines.flatMap((each) => each.settings.map((setting) => ({ line: each, setting })));
  const durations = places.filter(({ setting }) => setting.kind === 'duration');
  const drawn = choose([...mistakeKinds, 'word', 'word'] as const);
  const kind = drawn === 'unit' && durations.length === 0 ? 'word' : drawn;
  const isInSubject =
    ['word', 'case', 'deleted'].includes(kind) && between(1, 4, seed, 'mistakeInSubject', index) === 1;
  if (places.length === 0) return subjectMistake('word', statement, choose);
  if (subject !== '' && isInSubject) return subjectMistake(kind, statement, choose);
  const { line: chosen, setting } = choose(kind === 'unit' ? durations : places);
  const withLines = (...replacement: readonly Line[]): Statement => ({
    ...statement,
    lines: lines.flatMap((each) => (each === chosen ? replacement : [each])),
  });
  const head = [id, chosen.section, chosen.operation ?? []].flat().join(' ');
  if (kind === 'deleted') {
    const rest = { ...chosen, settings: chosen.settings.filter((each) => each !== setting) };
    const isWhole = chosen.section !== 'set' && (rest.settings.length === 0 || choose([true, false]));
    return {
      kind,
      statement: isWhole ? withLines() : withLines(rest),
      text: `${head}: without ${isWhole ? 'this line' : setting.name}`,
      mustBeReported: false,
    };
  }
  if (kind === 'duplicate') {
    const second =
      chosen.section === 'op' ? chosen : { ...chosen, settings: [{ ...setting, value: otherValue(setting) }] };
    return { kind, statement: withLines(chosen, second), text: `${head}: ${setting.name} twice`, mustBeReported: true };
  }
  const edit = editOf(kind, setting, choose);
  const edited = { ...chosen, settings: chosen.settings.map((each) => (each === setting ? edit.setting : each)) };
  const { name, value } = edit.setting;
  const shown = value.length > 50 ? `${value.slice(0, 30)}… (${value.length} characters)` : value;
  return {
    kind,
    statement: withLines(edited),
    text: `${head}: ${name}=${shown}`,
    mustBeReported: edit.mustBeReported,
    at: { line: edited, setting: edit.setting },
  };
}
