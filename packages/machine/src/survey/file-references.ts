/**
 * Decides which other files a configuration file refers to, and which of them should be the same on all nodes. It knows no
 * program's syntax: any path outside a comment is a reference. Only names decide, so that no data directory is ever touched.
 */
import { dirname, resolve } from 'node:path';

/** Larger files are data. */
const configurationBytesMax = 512 * 1024;
/** Each relative name is looked up in this many of the directories that its file names. */
const baseDirectoriesMax = 4;

export const isCertificate = (path: string): boolean => /\.(?:pem|crt|cer|cert|key|p12|pfx|jks)$/.test(path);

export const isInEtc = (path: string): boolean => /\/etc\/./.test(path);

const isConfiguration = (path: string): boolean => isInEtc(path) || /\.(?:conf|cfg|cnf|ini|toml|ya?ml)$/.test(path);

/** Disabled sites and backup copies. An enabled site is reached through its link. */
const unused = /-available\/|(?:~|\.(?:bak|old|orig|save|disabled|example|sample|default|dpkg-\w+|ucf-\w+|rpm\w+))$/;
/** These name the service's main configuration, which `service add` has listed unless it is meant to differ. */
const launchSettings = /\/etc\/(?:systemd|default|sysconfig)\//;

const perNode = [
  // State
  /^\/(?:dev|proc|sys|run|var\/(?:run|log|cache|spool|lock))\//,
  /\.(?:log|pid|sock|socket|lock|cache|state|db|lmdb|cdb|ocsp)$/,
  // The machine's identity and accounts
  /\/etc\/(?:hostname|hosts|mailname|machine-id|resolv\.conf|localtime|timezone|[fm]tab|os-release|passwd|group|g?shadow)$/,
  /\/etc\/(?:systole|corosync|network|netplan|iscsi|alternatives)(?:\/|$)/,
  /\/(?:ssh_host_[^/]*|[^/]*\.keytab|debian\.cnf)$/,
  // What each machine generates for itself, and the system's trust store
  /snakeoil|\/localhost\.(?:crt|key)$|\/[^/]*dh[-_]?(?:param|\d)[^/]*$/,
  /\/ca-(?:certificates|bundle|trust)\b|\/etc\/(?:ssl|pki\/tls)\/certs$/,
];

/** Whether a file is expected to differ between nodes. A path that contains a node's name belongs to that node. */
export function isPerNode(path: string, nodeNames: readonly string[]): boolean {
  const words = `/${path}/`.replaceAll(/[._]/g, '/');
  return perNode.some((one) => one.test(path)) || nodeNames.some((name) => words.includes(`/${name.split('.')[0]}/`));
}

/** The absolute paths, which may contain `*`. They need not exist. */
export function referencesIn(file: string, content: Buffer): readonly string[] {
  if (!isConfiguration(file) || isCertificate(file) || unused.test(file)) return [];
  if (content.length > configurationBytesMax || content.includes(0)) return [];
  const whole = content.toString();
  if (whole.startsWith('#!')) return [];
  const text = whole.replaceAll(/^[ \t]*(?:;|\/\/).*|(?:^|[ \t])#.*/gm, '');
  const quoted = [...text.matchAll(/(["'])(\/[^"'\n]* [^"'\n]*)\1/g)].map(([, , path = '']) => path);
  // A variable may stand for any name, as in /etc/letsencrypt/live/$host/fullchain.pem.
  const words = text
    .replaceAll(/\$\{?\w+\}?/g, '*')
    .split(/[\s"'`,;:=()<>[\]{}]+/)
    .map((word) => word.replaceAll(/\*+/g, '*'));
  const absolute = [...quoted, ...words.filter((word) => word.startsWith('/'))].map((path) => resolve(path));
  // A setting such as HAProxy's crt-base only says where relative names are, and does not use the whole directory.
  const bases = words
    .filter((word, at) => word.startsWith('/') && /base$/i.test(words[at - 1] ?? ''))
    .map((path) => resolve(path));
  const directories = [dirname(file), ...bases.slice(0, baseDirectoriesMax)];
  const relative = words
    .filter((word) => /^[\w.]/.test(word) && isCertificate(word))
    .flatMap((word) => directories.map((directory) => resolve(directory, word)));
  const isUsed = (path: string): boolean =>
    isCertificate(path) || (isConfiguration(path) && !launchSettings.test(file));
  return [...new Set([...absolute, ...relative])].filter((path) => isUsed(path) && !bases.includes(path));
}
