/** The option file of the temporary server on which `mariadb setup` rehearses. It behaves like the real one, but shares none of its files. */
import { posix } from 'node:path';

/** These name something that a server only reads. */
const inputs =
  /^(?:ssl-|plugin-(?:dir|load)|basedir$|lc-messages-dir$|character-sets-dir$|cracklib-|secure-file-priv$|[\w-]*key-management)/u;
/** A relative path in these is below the data directory. */
const inputFiles = /^(?:ssl-(?:ca|capath|cert|key|crl|crlpath)|file-key-management-filename)$/u;
/** These need the real server's data, memory or ports, or would report to other systems. */
const omitted =
  /^(?:init-|default-time-zone$|innodb-(?:buffer-pool|log-file|log-buffer|data-file|temp-data-file|undo-)|large-pages$|memlock$|extra-port$|performance-schema|query-cache|chroot$|server-audit|feedback)/u;

const small = [
  'innodb-buffer-pool-size=32M',
  'innodb-log-file-size=8M',
  'key-buffer-size=1M',
  'aria-pagecache-buffer-size=8M',
];

const quoted = (value: string): string => `"${value.replaceAll(/["\\]/gu, String.raw`\$&`)}"`;

/**
 * `printed` is the output of `my_print_defaults --mysqld`. Every option is `loose`, because the real server may have installed its plugin
 * in a table. The new server's files are all below `scratch`.
 */
export function scratchOptions(printed: string, dataDirectory: string, scratch: string): string {
  const kept = printed.matchAll(/^--(?:loose[-_])?([\w-]+)(?:=(.*))?$/gmu).flatMap(([, word = '', value]) => {
    const name = word.replaceAll('_', '-');
    if (omitted.test(name) || (!inputs.test(name) && /\/|\.\./u.test(value ?? ''))) return [];
    if (value === undefined) return [`loose-${name}`];
    return [`loose-${name}=${quoted(value && inputFiles.test(name) ? posix.resolve(dataDirectory, value) : value)}`];
  });
  const paths = { datadir: 'data', tmpdir: 'tmp', socket: 'tmp/socket', 'pid-file': 'tmp/pid' };
  const own = Object.entries(paths).map(([name, path]) => `${name}=${quoted(`${scratch}/${path}`)}`);
  return ['[mysqld]', ...kept, ...small, ...own, ''].join('\n');
}
