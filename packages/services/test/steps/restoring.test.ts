import { diff, emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { restored } from '../../src/steps/restoring.ts';

const web = (definition: string) => ({ ...emptyCib, configuration: configured(`primitive web ${definition}`) });
const [before, changed] = [web('ocf:x:old params a=1 b=1'), web('ocf:x:new params a=2 b=2')];
const change = diff(before, changed);

test('a rollback restores everything that it has changed', () => {
  expect(restored(changed, change)).toEqual({ isDone: true, cib: before });
});

test("it keeps another command's newer value, and says so", () => {
  const { cib, warnings } = restored(web('ocf:x:new params a=3 b=2'), change);
  expect(cib).toEqual(web('ocf:x:old params a=3 b=1'));
  expect(warnings).toEqual([expect.stringContaining('keeps its new value')]);
});

test('it fails if the resource itself has been replaced', () => {
  expect(() => restored(web('ocf:x:other params a=2 b=2'), change)).toThrow('another command has changed');
});
