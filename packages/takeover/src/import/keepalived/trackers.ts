/** Translates tracked scripts, processes, files and interfaces into parameters of `ocf:systole:check`. */
import { duration, type Parameters } from '../output.ts';
import { malformed } from '../report.ts';
import { endpoint } from '../ruleset.ts';
import { asksForKeepalived } from './script-files.ts';
import { onlyCommand, scriptUser, shellLine, shellWord } from './scripts.ts';
import type { Directive } from './syntax.ts';

export interface Tracker {
  readonly source: Directive;
  /** Identifies the check across nodes and instances, and suggests its resource id. */
  readonly name: string;
  readonly parameters: Parameters;
  /** The state of the check in which `effect` applies. */
  readonly when: 'passing' | 'failing';
  /** A change of priority, or `fault` if the node becomes ineligible. */
  readonly effect: number | 'fault';
}

export interface Definitions {
  readonly root: Directive;
  readonly globals: Directive;
}

const secondsMax = 1_000_000;

export const linkTracker = (source: Directive, link: string): Tracker => ({
  source,
  name: `link-${link}`,
  parameters: { link },
  when: 'failing',
  effect: 'fault',
});

/** `vrrp_startup_delay` becomes a timer that keeps a node ineligible after its daemon starts. */
export function startupTrackers(globals: Directive): readonly Tracker[] {
  const seconds = globals.number('vrrp_startup_delay', 0, secondsMax) ?? 0;
  const source = globals.get('vrrp_startup_delay');
  if (source === undefined || seconds === 0) return [];
  return [
    { source, name: 'startup-delay', parameters: { 'up-delay': duration(seconds) }, when: 'failing', effect: 'fault' },
  ];
}

/** The trackers of an instance or sync group. */
export function readTrackers(block: Directive, definitions: Definitions): readonly Tracker[] {
  const { children } = definitions.root;
  const distinct = (list: string): readonly Directive[] =>
    block
      .entries(list)
      .filter(
        (entry, index, all) =>
          all.findIndex(({ keyword }) => keyword === entry.keyword) === index || entry.ignore('it is listed twice'),
      );
  const defined = (list: string, keywords: readonly string[], read: Reader): readonly Tracker[] =>
    distinct(list).flatMap((entry) => {
      const definition = children.find(({ keyword, args }) => keywords.includes(keyword) && args[0] === entry.keyword);
      if (definition === undefined) {
        entry.report.add(
          'different',
          entry,
          `${keywords[0]} ${entry.keyword} is not defined, so it is ignored, as in keepalived`,
        );
        return [];
      }
      if (children.indexOf(definition) > children.indexOf(block)) {
        entry.ignore(`its ${definition.keyword} is defined below this block, so it has never been tracked`);
        return [];
      }
      definition.isUsed = true;
      return [read(entry, definition, definitions.globals)];
    });
  return [
    ...distinct('track_interface').map((entry) => ({
      ...linkTracker(entry, entry.keyword),
      ...effectOf(weightOf(entry, undefined, 0)),
    })),
    ...defined('track_script', ['vrrp_script'], script),
    ...defined('track_process', ['vrrp_track_process'], processTracker),
    ...defined('track_file', ['track_file', 'vrrp_track_file'], file),
  ];
}

type Reader = (entry: Directive, definition: Directive, globals: Directive) => Tracker;

interface Weight {
  readonly weight: number;
  readonly isReversed: boolean;
}

/** The weight in a tracking list overrides that of the definition. */
function weightOf(entry: Directive, definition: Directive | undefined, fallback: number): Weight {
  const inherited = definition?.keyword === 'vrrp_script' ? definition.get('weight') : definition?.first('weight');
  const own = entry.after('weight');
  const source = own === undefined ? inherited : entry;
  const weight = source === undefined ? fallback : Math.trunc(source.toNumber(own ?? source.value));
  const isReversed =
    entry.args.includes('reverse') || (!entry.args.includes('noreverse') && inherited?.args[1] === 'reverse');
  for (const word of entry.args.filter((one) => !['weight', own, 'reverse', 'noreverse'].includes(one))) {
    entry.report.add('different', entry, `"${word}" is ignored; list one name per line`);
  }
  if (Math.abs(weight) <= 254) return { weight, isReversed };
  entry.report.add(
    'different',
    source ?? entry,
    `weight ${weight} is not between -254 and 254, so the default of ${fallback} applies`,
  );
  return { weight: fallback, isReversed };
}

function effectOf({ weight, isReversed }: Weight): Pick<Tracker, 'when' | 'effect'> {
  if (weight === 0) return { when: isReversed ? 'passing' : 'failing', effect: 'fault' };
  return { when: weight > 0 ? 'passing' : 'failing', effect: isReversed ? -weight : weight };
}

function required(definition: Directive, keyword: string): Directive {
  const found = keyword === 'script' ? definition.get(keyword) : definition.first(keyword);
  if (found === undefined)
    throw malformed(definition, `${definition.keyword} ${definition.value} has no "${keyword}" line`);
  return found;
}

const script: Reader = (entry, definition, globals) => {
  const command = required(definition, 'script');
  const interval = definition.number('interval', 0.001, secondsMax) ?? 1;
  const parameters = {
    ...scriptSubject(command, definition, globals),
    every: duration(interval),
    timeout: duration(definition.number('timeout', 0, secondsMax) || interval),
    down: String(definition.integer('fall', 0, secondsMax) || 1),
    up: String(definition.integer('rise', 0, secondsMax) || 1),
    'down-at-first': definition.flag('init_fail') === true ? 'true' : undefined,
  };
  return { source: entry, name: entry.keyword, parameters, ...effectOf(weightOf(entry, definition, 0)) };
};

/** A check of keepalived itself passes whenever keepalived runs it, and would fail everywhere after a takeover. */
function alwaysPassing(command: Directive): Parameters {
  command.report.add(
    'different',
    command,
    'this checks whether keepalived is running, so it is imported as a check that always passes',
  );
  return { run: 'true' };
}

function scriptSubject(command: Directive, definition: Directive, globals: Directive): Parameters {
  const [, host, port] = /^<\s*\/dev\/tcp\/([^/\s]+)\/(\d+)$/.exec(command.value) ?? [];
  if (asksForKeepalived.test(command.value)) return alwaysPassing(command);
  if (host === undefined) {
    return {
      run: shellLine(onlyCommand(command)),
      user: scriptUser(command, definition.get('user')?.args ?? [], globals),
    };
  }
  command.report.add(
    'different',
    command,
    'this redirection works in keepalived only if sh is bash; it is imported as a TCP check',
  );
  return { tcp: endpoint(host, Number(port)) };
}

/** keepalived is notified of process events, whereas the check polls at this interval, in seconds. */
const pollInterval = 0.5;

const processTracker: Reader = (entry, definition) => {
  const command = required(definition, 'process');
  const delay = definition.number('delay', 0, secondsMax) ?? 0;
  const polls = (keyword: string): string =>
    String(Math.ceil((definition.number(keyword, 0, secondsMax) ?? delay) / pollInterval) + 1);
  const parameters = {
    ...processSubject(command, definition),
    every: duration(pollInterval),
    down: polls('terminate_delay'),
    up: polls('fork_delay'),
  };
  return { source: entry, name: entry.keyword, parameters, ...effectOf(weightOf(entry, definition, 0)) };
};

/** A plain name is checked directly. Command lines and process counts need `pgrep`. */
function processSubject(command: Directive, definition: Directive): Parameters {
  if (/(?:^|\/)keepalived$/.test(command.value)) return alwaysPassing(command);
  const most = definition.integer('quorum_max', 0, secondsMax);
  const least = definition.integer('quorum', 1, secondsMax) ?? (most === 0 ? 0 : 1);
  const match = definition.get('param_match')?.args[0];
  const isFull = definition.flag('full_command') === true || command.args.length > 1 || match !== undefined;
  if (!isFull && least === 1 && most === undefined) return { process: command.value };
  const literal = [command.value, ...command.args.slice(1)]
    .join(' ')
    .replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`);
  const end =
    match === 'initial' && command.args.length > 1
      ? ''
      : match === 'partial' || match === 'initial' || (match === undefined && command.args.length === 1)
        ? '( |$)'
        : '$';
  const count = isFull ? `pgrep -cf ${shellWord(`^${literal}${end}`)}` : `pgrep -cx ${shellWord(literal)}`;
  const test = `n=$(${count}); [ $n -ge ${least} ]${most === undefined ? '' : ` && [ $n -le ${most} ]`}`;
  return { run: `sh -c ${shellWord(test)}` };
}

/** The check passes while the file is missing or contains 0. */
const file: Reader = (entry, definition) => {
  const path = required(definition, 'file').value;
  const { weight, isReversed } = weightOf(entry, definition, 1);
  const change = isReversed ? -weight : weight;
  const isFault = weight === 0 || change <= -254;
  if (weight !== 0) {
    entry.report.add(
      'different',
      entry,
      `any value other than 0 in ${path} counts as 1; keepalived multiplies the weight by the value`,
    );
  }
  return {
    source: entry,
    name: entry.keyword,
    parameters: { run: `sh -c ${shellWord(`! grep -qs "[1-9]" ${shellWord(path)}`)}`, every: '1s', down: '1', up: '1' },
    when: weight === 0 && isReversed ? 'passing' : 'failing',
    effect: isFault ? 'fault' : change,
  };
};
