/** `systole rule check`: evaluates rules on each node. */
import { evaluateRule, policyInput, type Rule } from '@systole/cib';
import { schedule } from '@systole/pe';
import { fromConfiguration } from '@systole/language/model/items';
import { noSuch } from '@systole/language/text/suggest';
import { timeArgument } from '../shell/arguments.ts';
import { clusterTimeZone } from '../host/time-zone.ts';
import { mapRules } from '@systole/language/model/walk';
import { table } from '../render/table.ts';
import { liveCib } from '../shell/change.ts';
import { readCommandOptions } from '../shell/command-options.ts';
import type { Context } from '../shell/context.ts';
import { ruleOptions } from '../options/root.ts';

/** Evaluates all rules, or those with or within the given ID, on each node at the given time. */
export async function checkRules(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, ruleOptions, { allowPositionals: true });
  const words = positionals[0] === 'check' ? positionals.slice(1) : positionals;
  const [wanted] = words;
  const at = values.at === undefined ? Date.now() : timeArgument(values.at);
  const { clusterState } = schedule(policyInput(await liveCib(context), 'recorded'), {
    now: at,
    timeZone: clusterTimeZone(),
  });
  const found: { readonly owner: string; readonly rule: Rule }[] = [];
  for (const item of fromConfiguration(clusterState.cib.configuration)) {
    mapRules(item, (rule) => {
      found.push({ owner: item.id, rule });
      return rule;
    });
  }
  const rows = found
    .filter(({ owner, rule }) => wanted === undefined || owner === wanted || rule.id === wanted)
    .map(({ owner, rule }) => ({
      id: rule.id ?? '',
      owner,
      nodes: Object.fromEntries(
        clusterState.nodes.map((node) => [
          node.name,
          evaluateRule(rule, { ...clusterState.ruleContext, nodeAttributes: node.attributes }),
        ]),
      ),
    }));
  if (rows.length === 0 && wanted !== undefined) {
    const owners = found.map(({ owner }) => owner);
    throw noSuch('rule for', wanted, owners);
  }
  context.answer(rows, () =>
    table(
      rows.map(({ id, owner, nodes }) => [
        owner,
        id,
        ...Object.entries(nodes).map(([node, holds]) => `${node}: ${holds ? 'true' : 'false'}`),
      ]),
    ),
  );
}
