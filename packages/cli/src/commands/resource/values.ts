/** Sets, shows and deletes individual attributes, parameters and utilization values of nodes and resources. */
import { type Cib, type Configuration, maskedCommand } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { assignValue } from '@systole/language/edits/edits';
import { type Find, findNode, findResource } from '@systole/language/edits/find';
import { readValues, type ValueField } from '@systole/language/model/values';
import { didYouMean } from '@systole/language/text/suggest';
import type { Route, Value } from '@systole/services/definition/value-routes';
import { changeConfiguration, needNode } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { waitIfAsked } from '../../shell/wait.ts';

export const nodeAttribute = (context: Context, args: readonly string[]): Promise<void> =>
  valueOf(context, 'node attribute', 'attributes', args, findNode);
export const nodeUtilization = (context: Context, args: readonly string[]): Promise<void> =>
  valueOf(context, 'node utilization', 'utilization', args, findNode);
export const resourceUtilization = (context: Context, args: readonly string[]): Promise<void> =>
  valueOf(context, 'resource utilization', 'utilization', args, findResource);

type Router = (configuration: Configuration, value: Value) => Route;

export async function valueOf(
  context: Context,
  command: string,
  field: ValueField,
  args: readonly string[],
  find: Find,
  route: Router = (_, { subject }) => ({ ids: [subject] }),
): Promise<void> {
  const [subject = '', action = '', name, value] = args;
  if (action === 'show') return await showValues(context, field, subject, name, find, route);
  if (name === undefined) throw new UsageError(`${command} ${action}: missing argument NAME`);
  if (action === 'set' && value === undefined) throw new UsageError(`${command} set: missing value for ${name}`);
  await changeConfiguration(context, maskedCommand([...command.split(' '), ...args]), (draft, { configuration }) => {
    const { ids, remark } = route(configuration, { subject, name, isSet: action === 'set' });
    for (const id of ids) assignValue(draft, find(draft, id), field, name, action === 'set' ? value : undefined);
    if (remark !== undefined) draft.remark(remark);
  });
}

async function showValues(
  context: Context,
  field: ValueField,
  subject: string,
  name: string | undefined,
  find: Find,
  route: Router,
): Promise<void> {
  const cib: Cib = await context.client.cib();
  const [id = subject] = name === undefined ? [] : route(cib.configuration, { subject, name, isSet: false }).ids;
  const item = find(new Draft(cib.configuration), id);
  const values = readValues(item, field);
  if (name === undefined) {
    context.answerExactly(Object.fromEntries(values), [...values].map(([key, value]) => `${key}=${value}`).join('\n'));
    return;
  }
  const value = values.get(name);
  if (value === undefined)
    throw new SystoleError('notFound', `${subject} has no ${name}${didYouMean(name, values.keys())}`);
  context.answerExactly({ [name]: value }, value);
}

/** `systole node status-attr`: transient attributes, which are cleared when the node leaves the cluster. */
export async function transientAttribute(context: Context, args: readonly string[]): Promise<void> {
  const [node = '', action = '', name, value] = args;
  await needNode(context, node);
  if (action === 'show') {
    const cib = await context.client.cib();
    const state = cib.status.nodes.find((each) => each.name === node || each.id === node);
    const pairs = (state?.transientAttributes ?? []).flatMap((set) => set.pairs);
    const shown = pairs.filter((pair) => name === undefined || pair.name === name);
    if (name !== undefined && shown.length === 0)
      throw new SystoleError('notFound', `${node} has no attribute ${name}`);
    const facts = Object.fromEntries(shown.map((pair) => [pair.name ?? '', pair.value ?? '']));
    context.answerExactly(
      facts,
      shown.map((pair) => (name === undefined ? `${pair.name}=${pair.value}` : (pair.value ?? ''))).join('\n'),
    );
    return;
  }
  if (name === undefined) throw new UsageError(`status-attr ${action}: missing argument NAME`);
  if (action === 'set' && value === undefined) throw new UsageError(`status-attr set: missing value for ${name}`);
  await context.client.setAttributes({ node, values: { [name]: action === 'set' ? (value ?? '') : null } });
  await waitIfAsked(context);
}
