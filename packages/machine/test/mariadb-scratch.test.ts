import { expect, test } from 'vitest';
import { scratchOptions } from '../src/databases/mariadb-scratch.ts';

const inherited = (...options: readonly string[]): readonly string[] =>
  scratchOptions(options.map((one) => `--${one}\n`).join(''), '/data', '/scratch')
    .split('\n')
    .filter((line) => line.startsWith('loose-'));

test("the temporary server writes to none of the real server's files, and takes neither its memory nor its ports", () => {
  const paths = [
    'log_bin_index=/data/bin.index',
    'innodb-data-home-dir=/data',
    'slow-query-log-file=../slow',
    'future=/x',
  ];
  expect(inherited(...paths, 'innodb_buffer_pool_size=100G', 'extra-port=3307', 'init-connect=CALL audit()')).toEqual(
    [],
  );
});

test('it has the same behavior, plugins, certificates and keys', () => {
  const options = [
    'sql_safe_updates',
    'plugin-load-add=a',
    'plugin-load-add=b',
    'loose-ssl-key=key.pem',
    'ssl-ca=/etc/ca',
  ];
  expect(inherited(...options, String.raw`file_key_management_filekey=a/"b\c#`)).toEqual([
    'loose-sql-safe-updates',
    'loose-plugin-load-add="a"',
    'loose-plugin-load-add="b"',
    'loose-ssl-key="/data/key.pem"',
    'loose-ssl-ca="/etc/ca"',
    String.raw`loose-file-key-management-filekey="a/\"b\\c#"`,
  ]);
});
