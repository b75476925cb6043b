import { expect, test } from 'vitest';
import { listedTargets } from '../src/devices/device.ts';

test.for<[string, string, readonly string[]]>([
  ['plugs with aliases', '1,n1\n2,n2\n', ['1', 'n1', '2', 'n2']],
  ['guests with spaces in their names', 'Web 1,\r\nWeb 2,\r\n', ['Web 1', 'Web 2']],
  ['list-status', 'n1,,ON\nn2,n2,off\n3,n3,UNKNOWN\n', ['n1', 'n2', '3', 'n3']],
  ['a semicolon as the separator', '1;n1\n', ['1', 'n1']],
  ['the columns of fence_xvm', 'n1       0f-1a on\nn2       0f-1b off\n', ['n1', '0f-1a', 'n2', '0f-1b']],
  ['the host list of a cluster-glue plugin', 'n1 n2\nn3 \n', ['n1', 'n2', 'n3']],
  ['a device without a list', 'N/A\nNOTICE: no list\n', []],
])('reads %s', ([, output, names]) => {
  expect(listedTargets(output)).toEqual(names);
});
