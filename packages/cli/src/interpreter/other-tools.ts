/**
 * Translates commands of other tools (`pcs`, `crm_mon`), for lines pasted from guides. A command that changes something is
 * only shown, never run, so that the user can check it first. What has no translation in one line is left to `help`.
 */
import { quote } from '@systole/language/quote';

/** Tools that only look, so that their word may simply be taken for ours; options differ. */
const lookingTools: ReadonlyMap<string, string> = new Map([
  ['crm_mon', 'status'],
  ['crm_verify', 'verify'],
]);

const withoutSudo = (words: readonly string[]): readonly string[] => (words[0] === 'sudo' ? words.slice(1) : words);

/** Our word for a line of a guide that only looks. */
export const readOnlyEquivalent = (words: readonly string[]): string | undefined =>
  lookingTools.get(withoutSudo(words)[0] ?? '');

/** A sentence for a line that begins with `pcs`; undefined for any other. */
export function translateOtherTool(
  words: readonly string[],
): { readonly message: string; readonly hint: string } | undefined {
  const [program, ...rest] = withoutSudo(words);
  if (program !== 'pcs') return undefined;
  const command = fromPcs(rest);
  return {
    message: `${program} is another tool; nothing was done`,
    hint: command === undefined ? '  help lists what there is here' : `  here it is: ${command}`,
  };
}

/** Words of `pcs` that take the same arguments here. */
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
  // An option means something else here, or nothing.
  if (words.some((word) => word.startsWith('-'))) return undefined;
  for (const count of [4, 3, 2, 1]) {
    const command = sameArguments[words.slice(0, count).join(' ')];
    if (command !== undefined && count <= words.length) return [command, ...words.slice(count).map(quote)].join(' ');
  }
  return undefined;
}

/** `create ID AGENT NAME=VALUE … [op …] [meta …]`: the same sections, but for the parameters' word. */
function primitive([id, agent, ...rest]: readonly string[], isFencing: boolean): string | undefined {
  // Groups, clones and options of pcs need further statements.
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
    // One "op" may have several operations behind it.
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
