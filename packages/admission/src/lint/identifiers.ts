/** Rules for ids, node names and agent names, and for the text that is passed to agents in their environment. */
import { type AgentName, type AttributeSet, type Pair, valueLengthMax } from '@systole/cib';
import { nodeNameLengthMax, nodeNamePattern, printable } from '@systole/kernel';
import { idPattern, type Item } from '@systole/language/model/items';
import { mapSets } from '@systole/language/model/walk';
import { nearest } from '@systole/language/text/suggest';
import { agentClasses, checkAgentName, formatAgentName } from '@systole/ra';
import { excerpt, invalid, type Violation } from './violation.ts';

export const identifierViolations = (item: Item): readonly Violation[] => [
  ...invalidId(item),
  ...invalidNodeNames(item),
  ...(item.kind === 'primitive' || item.kind === 'template' ? invalidAgent(item.id, item.value.agent) : []),
  ...invalidText(item),
];

const shown = (text: string): string => printable(excerpt(text));

function invalidId({ kind, id }: Item): readonly Violation[] {
  // The IDs of these kinds are user, group and node names, which have their own rules.
  if (kind === 'node' || kind === 'aclTarget' || kind === 'aclGroup' || idPattern.test(id)) return [];
  const advice = 'use only letters, digits, ".", "_" and "-", and start with a letter';
  return [invalid(['id.invalid', id], `"${shown(id)}" is not a valid id`, advice)];
}

const nodeName = new RegExp(nodeNamePattern);

function invalidNodeNames(item: Item): readonly Violation[] {
  const guests =
    item.kind === 'primitive'
      ? item.value.meta.flatMap(({ pairs }) => pairs).filter(({ name }) => name === 'remote-node')
      : [];
  const names = item.kind === 'node' ? [item.value.name] : guests.flatMap(({ value = '' }) => value || []);
  const advice = `use at most ${nodeNameLengthMax} letters, digits, ".", "_" and "-"`;
  // Remote nodes are named after a resource id, which allows more than a host name.
  const isValid = (name: string): boolean =>
    name.length <= nodeNameLengthMax && (nodeName.test(name) || idPattern.test(name));
  return names
    .filter((name) => !isValid(name))
    .map((name) =>
      invalid(['node.invalidName', item.id, shown(name)], `"${shown(name)}" is not a valid node name`, advice),
    );
}

function invalidAgent(id: string, agent: AgentName | undefined): readonly Violation[] {
  const checked = agent === undefined ? undefined : checkAgentName(agent);
  if (agent === undefined || checked?.ok !== false) return [];
  const suggestion = likelyAgent(agent);
  const advice =
    suggestion === undefined
      ? `use ocf:PROVIDER:TYPE, or CLASS:TYPE with one of the classes ${agentClasses.join(', ')}`
      : `did you mean ${formatAgentName(suggestion)}?`;
  return [
    invalid(
      ['agent.invalid', id, shown(formatAgentName(agent))],
      `${id}: invalid agent ${printable(checked.error)}`,
      advice,
    ),
  ];
}

const usualProviders = ['heartbeat', 'pacemaker', 'systole', 'linbit', 'suse'];

/** The valid name that the usual mistakes point to: a misspelt class, a missing `ocf:`, or a path instead of a name. */
function likelyAgent({ class: written, provider, type }: AgentName): AgentName | undefined {
  const base = type.split('/').at(-1) ?? type;
  const agentClass = nearest(written, agentClasses);
  const asProvider = nearest(written, usualProviders);
  let candidate: AgentName;
  if (agentClass === 'ocf') candidate = { class: agentClass, provider: provider ?? 'heartbeat', type: base };
  else if (agentClass !== undefined) candidate = { class: agentClass, type: base };
  else if (asProvider !== undefined) candidate = { class: 'ocf', provider: asProvider, type: base };
  else return undefined;
  return checkAgentName(candidate).ok ? candidate : undefined;
}

/** Linux refuses to start a program with an environment variable of 128 KiB; the rest is for the variable's name. */
const valueBytesMax = 126 * 1024;

/** Linux allows 2 MiB for the whole environment by default; the rest is for meta attributes and defaults. */
export const parameterBytesMax = 1024 * 1024;

/** XML cannot represent these characters, and NUL cannot be passed to an agent. */
// oxlint-disable-next-line no-control-regex
const controlCharacter = /[\0-\u0008\u000b\u000c\u000e-\u001f]/;

/** An agent that cannot be started cannot stop its resource either, which would get the node fenced. */
function invalidText(item: Item): readonly Violation[] {
  const { id } = item;
  const sets: AttributeSet[] = [];
  mapSets(item, (set) => {
    sets.push(set);
    return set;
  });
  const found: Violation[] = [];
  let total = 0;
  for (const { name = '', value = '' } of sets.flatMap(({ pairs }) => pairs)) {
    const bytes = Buffer.byteLength(value);
    total += bytes + name.length;
    if (controlCharacter.test(name) || name.includes('='))
      found.push(
        invalid(
          ['attribute.invalidName', id, shown(name)],
          `${id}: "${shown(name)}" is not a valid name`,
          'remove "=" and control characters',
        ),
      );
    else if (controlCharacter.test(value))
      found.push(
        invalid(
          ['attribute.controlCharacter', id, shown(name)],
          `${id}: the value of ${shown(name)} contains a control character`,
          'remove it',
        ),
      );
    else if (bytes > valueBytesMax)
      found.push(
        invalid(
          ['attribute.tooLarge', id, shown(name)],
          `${id}: the value of ${shown(name)} is too large to pass to an agent`,
          useFile,
        ),
      );
  }
  if (total > parameterBytesMax && (item.kind === 'primitive' || item.kind === 'template'))
    found.push(
      invalid(
        ['parameters.tooLarge', id],
        `${id}: its parameters exceed 1 MiB, which is too large to pass to an agent`,
        useFile,
      ),
    );
  return found;
}

export const useFile = 'store the content in a file on every node and configure its path instead';

/** The schema enforces the same limit for the configuration, but transient attributes are not checked against it. */
export function valueLengthViolations(owner: string, { name = '', value = '' }: Pair): readonly Violation[] {
  if (value.length <= valueLengthMax) return [];
  const text = `${owner}: the value of ${shown(name)} has ${value.length} characters, and the limit is ${valueLengthMax}`;
  return [{ code: 'attribute.tooLong', level: 'error', text, advice: useFile }];
}
