/**
 * Translates `pcs` and `crm_mon` command lines pasted from guides. A command that would change something is only
 * displayed, never run, so that the user can check it first. Commands without a one-line equivalent refer to `help`.
 */
import { quote } from '@systole/language/quote';

/** Read-only tools, which are safe to replace with the equivalent command. Their options are ignored. */
const lookingTools: ReadonlyMap<string, string> = new Map([
  ['crm_mon', 'status'],
  ['crm_verify', 'verify'],
]);

const withoutSudo = (words: readonly string[]): readonly string[] => (words[0] === 'sudo' ? words.slice(1) : words);

/** Returns the equivalent command if the line runs a read-only tool. */
export const readOnlyEquivalent = (words: readonly string[]): string | undefined =>
  lookingTools.get(withoutSudo(words)[0] ?? '');

/** Returns an error message with the equivalent command for a `pcs` line, or undefined for any other line. */
export function translateOtherTool(
  words: readonly string[],
): { readonly message: string; readonly hint: string } | undefined {
  const [program, ...rest] = withoutSudo(words);
  if (program !== 'pcs') return undefined;
  const command = fromPcs(rest);
  return {
    message: `${program} commands are not supported in this shell; nothing was done`,
    hint: command === undefined ? '  run help to list the available commands' : `  equivalent command: ${command}`,
  };
}

/** `pcs` commands whose equivalents take the same arguments. */
const sameArguments: Readonly<Record<string, string>> = {
  status: 'status',
  config: 'configure show',
  'property set': 'configure property',
  'resource delete': 'configure delete',
  'resource remove': 'configure delete',
  'resource config': 'configure show',
  'resource defaults update': 'configure rsc_defaults',
  'resource defaults': 'configure rsc_defaults',
  'resource op defaults update': 'configure op_defaults',
  'resource op defaults': 'configure op_defaults',
  'resource enable': 'resource start',
  'resource disable': 'resource stop',
  'resource restart': 'resource restart',
  'resource move': 'resource move',
  'resource ban': 'resource ban',
  'resource clear': 'resource clear',
  'resource cleanup': 'resource cleanup',
  'resource refresh': 'resource refresh',
  'resource manage': 'resource manage',
  'resource unmanage': 'resource unmanage',
  'constraint delete': 'configure delete',
  'constraint remove': 'configure delete',
  'stonith delete': 'configure delete',
  'stonith fence': 'node fence',
  'node standby': 'node standby',
  'node unstandby': 'node online',
  'node maintenance': 'node maintenance',
  'node unmaintenance': 'node ready',
  'cluster standby': 'node standby',
  'cluster unstandby': 'node online',
};

function fromPcs(words: readonly string[]): string | undefined {
  const text = words.join(' ');
  if (/^(?:resource|stonith) create /.test(text)) return primitive(words.slice(2), words[0] === 'stonith');
  if (text.startsWith('constraint ')) {
    const constraint = fromConstraint(text);
    if (constraint !== undefined) return constraint;
  }
  // `pcs` options have no equivalent, or a different meaning.
  if (words.some((word) => word.startsWith('-'))) return undefined;
  for (const count of [4, 3, 2, 1]) {
    const command = sameArguments[words.slice(0, count).join(' ')];
    if (command !== undefined && count <= words.length) return [command, ...words.slice(count).map(quote)].join(' ');
  }
  return undefined;
}

/**
 * Translates `create ID AGENT NAME=VALUE … [op …] [meta …]`. The syntax is the same except for the `params` keyword.
 */
function primitive([id, agent, ...rest]: readonly string[], isFencing: boolean): string | undefined {
  // Groups, clones and `pcs` options would need additional statements.
  if (id === undefined || agent === undefined) return undefined;
  if (rest.some((word) => /^(?:-.*|clone|promotable|master|bundle|group)$/.test(word))) return undefined;
  const sections: string[] = [];
  let isOperation = false;
  for (const [index, word] of rest.entries()) {
    if (word === 'op') {
      isOperation = true;
      continue;
    }
    if (word === 'meta') isOperation = false;
    // In `pcs`, one "op" can introduce several operations.
    if (isOperation && !word.includes('=')) sections.push('op');
    if (index === 0 && word.includes('=')) sections.push('params');
    sections.push(quote(word));
  }
  return ['configure primitive', id, isFencing ? `stonith:${agent}` : agent, ...sections].join(' ');
}

function fromConstraint(text: string): string | undefined {
  const location = /^constraint location ([\w.-]+) (prefers|avoids) ([\w.-]+)(?:=([+-]?\w+))?$/.exec(text);
  if (location !== null) {
    const [, resource = '', verb, node = '', score = 'INFINITY'] = location;
    const sign = verb === 'avoids' ? '-' : '';
    return `configure location ${resource}-${verb}-${node} ${resource} ${sign}${score}: ${node}`;
  }
  const colocation = /^constraint colocation add ([\w.-]+) with ([\w.-]+)(?: (?:score=)?([+-]?\w+))?$/.exec(text);
  if (colocation !== null) {
    const [, dependent = '', primary = '', score = 'INFINITY'] = colocation;
    return `configure colocation ${dependent}-with-${primary} ${score}: ${dependent} ${primary}`;
  }
  const action = '(?:(start|stop|promote|demote) )?';
  const order = new RegExp(`^constraint order ${action}([\\w.-]+) then ${action}([\\w.-]+)$`).exec(text);
  if (order === null) return undefined;
  const [, firstAction, first = '', thenAction, then = ''] = order;
  const withAction = (id: string, verb: string | undefined): string => (verb === undefined ? id : `${id}:${verb}`);
  return `configure order ${first}-then-${then} Mandatory: ${withAction(first, firstAction)} ${withAction(then, thenAction)}`;
}
