/** Every option that is accepted either has an effect on a running cluster, or gets a warning that it is not supported. */
import {
  alertMeta,
  clusterOptions,
  fenceParameters,
  nodeAttributes,
  offeredNames,
  operationAttributes,
  type OptionTable,
  resourceMeta,
} from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { clusterOptionEffects } from './cluster-options.ts';
import type { Effects, Scenario } from './effect.ts';
import { fenceParameterEffects } from './fence-parameters.ts';
import { alertEffects, nodeAttributeEffects, operationEffects, resourceMetaEffects } from './meta-attributes.ts';

const tables: readonly (readonly [string, OptionTable, Effects])[] = [
  ['cluster option', clusterOptions, clusterOptionEffects],
  ['meta attribute', resourceMeta, resourceMetaEffects],
  ['operation attribute', operationAttributes, operationEffects],
  ['alert attribute', alertMeta, alertEffects],
  ['node attribute', nodeAttributes, nodeAttributeEffects],
  ['fence device parameter', fenceParameters, fenceParameterEffects],
];

/** Options that share a scenario share its control run. */
const controls = new Map<Scenario, unknown>();

describe.for(tables)('each %s', ([, table, effects]) => {
  test('has a test of its effect, unless it is marked as unsupported or is only a record', () => {
    expect(Object.keys(effects).toSorted()).toEqual(offeredNames(table).toSorted());
  });

  test.for(Object.entries(effects))('%s has an effect', async ([name, effect]) => {
    const { scenario, value } = effect;
    if (!controls.has(scenario)) controls.set(scenario, await scenario(''));
    expect(effect.with).not.toEqual(effect.without);
    expect({ without: controls.get(scenario), with: await scenario(`${name}=${value}`) }).toEqual({
      without: effect.without,
      with: effect.with,
    });
  });
});
