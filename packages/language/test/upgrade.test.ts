import { describe, expect, test } from 'vitest';
import { fromConfiguration } from '../src/model/items.ts';
import { upgradeItem } from '../src/draft/upgrade.ts';
import { configured } from '../../diagnostics/test/support.ts';

const upgraded = (script: string) => fromConfiguration(configured(script)).map(upgradeItem);

describe('deprecated option names', () => {
  test('are replaced with the current names, keeping their values', () => {
    const [item] = upgraded('property stonith-enabled=false batch-limit=3');
    expect(item?.changes).toEqual(['cib-bootstrap-options: stonith-enabled is renamed to fencing-enabled']);
    expect(item?.item).toMatchObject({
      value: { pairs: [{ name: 'fencing-enabled', value: 'false' }, { name: 'batch-limit' }] },
    });
  });

  test('are dropped if the current name is also set', () => {
    const [item] = upgraded('property stonith-enabled=false fencing-enabled=true');
    expect(item?.item).toMatchObject({ value: { pairs: [{ name: 'fencing-enabled', value: 'true' }] } });
  });

  test('are found in clones and target roles', () => {
    const items = upgraded(
      'primitive p ocf:systole:stateful meta target-role=Master\nclone c p meta promotable=true master-max=2',
    );
    expect(items.flatMap(({ changes }) => changes)).toEqual(
      expect.arrayContaining(['c: master-max is renamed to promoted-max']),
    );
  });

  test('do not affect other options', () => {
    const items = upgraded('primitive p ocf:systole:dummy params stonith-enabled=1');
    expect(items.flatMap(({ changes }) => changes)).toEqual([]);
  });
});
