/** Finds the commands of this shell that do the same as a `pcs` command line. */
import { quote } from '@systole/language/text/quote';
import { type Arguments, formatPair, isPair, line, readArguments, takePairs, type Translation } from './arguments.ts';
import { translateConstraint } from './constraints.ts';
import { addOperation, addToGroup, createClone, createResource, setAttributes, updateResource } from './resources.ts';

/** `pcs` commands whose equivalents take the same arguments. */
const sameArguments: Readonly<Record<string, string>> = {
  status: 'status',
  config: 'configure show',
  'property set': 'configure property',
  'resource delete': 'configure delete',
  'resource remove': 'configure delete',
  'resource config': 'configure show',
  'resource defaults update': 'configure rsc_defaults',
  'resource op defaults update': 'configure op_defaults',
  'resource enable': 'resource start',
  'resource disable': 'resource stop',
  'resource restart': 'resource restart',
  'resource move': 'resource move',
  'resource ban': 'resource ban',
  'resource clear': 'resource clear',
  'resource manage': 'resource manage',
  'resource unmanage': 'resource unmanage',
  'constraint delete': 'configure delete',
  'constraint remove': 'configure delete',
  'stonith delete': 'configure delete',
  'constraint location delete': 'configure delete',
  'constraint location remove': 'configure delete',
  'resource status': 'resource status',
  'resource describe': 'ra info',
  'stonith config': 'configure show',
  'stonith enable': 'resource start',
  'stonith disable': 'resource stop',
  'stonith confirm': 'node clearstate',
  'stonith fence': 'node fence',
  'node standby': 'node standby',
  'node unstandby': 'node online',
  'node maintenance': 'node maintenance',
  'node unmaintenance': 'node ready',
  'cluster standby': 'node standby',
  'cluster unstandby': 'node online',
};

type Translate = (rest: Arguments) => Translation;

/** The other `pcs` options have no equivalent, or a different meaning. */
const withoutOptions =
  (translate: (words: readonly string[]) => Translation): Translate =>
  ({ words, options }) =>
    options.size === 0 ? translate(words) : undefined;

const renamed = (command: string): Translate =>
  withoutOptions((words) => [
    line(
      command,
      words.map((word) => (isPair(word) ? formatPair(word) : quote(word))),
    ),
  ]);

const withoutArguments = (command: string): Translate => withoutOptions(() => [command]);

const forResourceAndNode = (command: string): Translate =>
  withoutOptions((words) => {
    const { values, rest } = takePairs(words, 'node');
    const isAmbiguous = rest.some(isPair) || (rest.length === 0 && values['node'] !== undefined);
    return isAmbiguous ? undefined : [line(command, rest, values['node'])];
  });

/** Without a pair, these `pcs` commands show the values. */
const settings =
  (statement: string): Translate =>
  (rest) =>
    rest.words.every((word) => word === 'config' || word === 'show' || word === 'list')
      ? [`configure show type:${statement}`]
      : rest.words.every(isPair)
        ? renamed(`configure ${statement}`)(rest)
        : undefined;

const ofResources = (isFencing: boolean): Readonly<Record<string, Translate>> => ({
  create: (rest) => createResource(rest, isFencing),
  update: withoutOptions(updateResource),
  meta: withoutOptions((words) => setAttributes('resource meta', words)),
  'op add': withoutOptions(addOperation),
  cleanup: forResourceAndNode('resource cleanup'),
  refresh: forResourceAndNode('resource refresh'),
});

const translators: ReadonlyMap<string, Translate> = new Map([
  ...Object.entries(sameArguments).map(([name, command]) => [name, renamed(command)] as const),
  ...Object.entries(ofResources(false)).map(([name, translate]) => [`resource ${name}`, translate] as const),
  ...Object.entries(ofResources(true)).map(([name, translate]) => [`stonith ${name}`, translate] as const),
  ['property', settings('property')],
  ['resource defaults', settings('rsc_defaults')],
  ['resource op defaults', settings('op_defaults')],
  ['resource clone', withoutOptions((words) => createClone('clone', words))],
  ['resource promotable', withoutOptions((words) => createClone('promotable', words))],
  ['resource group add', addToGroup],
  ['resource group remove', withoutOptions(removeFromGroup)],
  ['resource group delete', withoutOptions(removeFromGroup)],
  ['resource ungroup', withoutOptions(removeFromGroup)],
  ['resource utilization', withoutOptions((words) => setAttributes('resource utilization', words))],
  ['node attribute', withoutOptions((words) => setAttributes('node attribute', words))],
  ['node utilization', withoutOptions((words) => setAttributes('node utilization', words))],
  ['constraint', withoutOptions(translateConstraint)],
  // Guides collect edits in a file and then push it.
  ['cluster cib', withoutArguments('configure')],
  ['cluster cib-push', withoutArguments('configure commit')],
]);

/** Without members, the group itself is dissolved. */
function removeFromGroup([group, ...members]: readonly string[]): Translation {
  if (group === undefined) return undefined;
  return members.length === 0
    ? [`configure delete ${group}`]
    : members.map((member) => `configure modgroup ${group} remove ${member}`);
}

/** The longest name of a `pcs` command, in words. */
const nameLengthMax = 4;

export function translatePcs(all: readonly string[]): Translation {
  const { words, options } = readArguments(all);
  for (let count = Math.min(nameLengthMax, words.length); count > 0; count--) {
    const translate = translators.get(words.slice(0, count).join(' '));
    if (translate !== undefined) return translate({ words: words.slice(count), options });
  }
  return undefined;
}
