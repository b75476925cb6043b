/**
 * Full copies with mariadb-backup. Every server has a sender, which streams a backup over TLS to a client that has the cluster's key.
 * A receiver fetches and prepares it in the background, beside the data of the running server.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { type Instance, now, readOwnedFile } from '../../drivers/replication/instance.ts';
import { type Attempt, countAttempt, limitReached } from './copy-limit.ts';
import { completeIncoming, discarded, discardIncoming, namesIn } from './files.ts';
import { formatGtids, lineageOf, mergedState, parseGtids } from './gtid.ts';
import type { MariadbServer } from './server.ts';

/** A failed copy is repeated after this time. Each attempt reads all of the primary's data. */
const retryMs = 30_000;
/** A backup blocks commits at its end, so it is abandoned if the receiver accepts no data for this long. */
const stallMs = 10_000;
const tcpUserTimeout = '6:18';
const causeLengthMax = 130;

/** The first line is the size in KiB, or an error. The last file of the stream shows that it is complete. */
export const sendScript = (toolLogin: string): string => `
command -v mariadb-backup >/dev/null || { echo "mariadb-backup is not installed on $(uname -n)"; exit; }
du -sk --exclude=.systole --exclude='*.[0-9][0-9][0-9][0-9][0-9][0-9]' .. 2>/dev/null | cut -f 1
mariadb-backup '${toolLogin}' --backup --stream=mbstream --target-dir="$PWD" 2>backup.log && mbstream -c send.sh
`;

const transferring = 'transferring';

/** Its last line of output is the cause of a failure. The backup's own option file has the settings of its encryption. */
const receiveScript = `cd "$0"; umask 077
fail() { rm -rf incoming; echo "$1"; exit 1; }
command -v mariadb-backup >/dev/null || fail 'mariadb-backup is not installed'
rm -rf incoming ready; mkdir incoming
socat -u -b 262144 "$1" STDOUT 2>incoming/.errors | {
  read -r size || fail "cannot connect to port $2: $(sed -n '$s/.*: //p' incoming/.errors)"
  case $size in *[!0-9]*) fail "$size" ;; esac
  free=$(df -Pk . | awk 'NR == 2 { print $4 }') needed=$((size + size / 10 + 32768))
  [ "$free" -gt "$needed" ] || fail "it needs $((needed / 1024)) MiB in \${PWD%/*}, but only $((free / 1024)) MiB are free"
  echo ${transferring}
  mbstream -x -C incoming || fail "the transfer was interrupted; see $PWD/backup.log there"
}
rm incoming/send.sh || fail "the backup has failed; see $PWD/backup.log there"
mariadb-backup --defaults-file="$PWD/incoming/backup-my.cnf" --prepare --target-dir=incoming 2>prepare.log ||
  fail "cannot prepare the backup; see $PWD/prepare.log"
cat incoming/*_binlog_info >incoming/.position || fail 'the backup has no binary log position'
rm -rf incoming/.systole incoming/xtrabackup_* incoming/mariadb_backup_* incoming/backup-my.cnf
${completeIncoming}`;

/** Both ends present the cluster's certificate, and accept no other. */
function tlsOptions({ settings: { certificate, key } }: MariadbServer): string {
  const name = /^CN=(.*)$/mu.exec(new X509Certificate(readFileSync(certificate)).subject)?.[1] ?? '';
  return `cert="${certificate}",key="${key}",cafile="${certificate}",verify=1,commonname="${name}",keepalive`;
}

const inSocat = (address: string): string => (isIP(address) === 6 ? `[${address}]` : address);

export async function startSender(server: MariadbServer): Promise<void> {
  const { sender, settings, layout } = server;
  if (sender.pid !== undefined) return;
  const output = sender.marks.get('output');
  if (output) server.instance.call.log(`restarting the listener for full copies: ${output.split('\n').at(-1)}`);
  const family = isIP(layout.bindAddress);
  const anywhere = existsSync('/proc/net/if_inet6') ? 'pf=ip6,ipv6only=0' : 'pf=ip4';
  const bound = family === 0 ? anywhere : `pf=ip${family},bind=${inSocat(layout.bindAddress)}`;
  const listen = `OPENSSL-LISTEN:${settings.copyPort},fork,reuseaddr,${bound},setsockopt-int=${tcpUserTimeout}:${stallMs},${tlsOptions(server)}`;
  // Every port scan would add a line to the output, which is in /run.
  const script = `cd "$0"; rm -rf ${discarded}; socat -U -b 262144 "$1" 'EXEC:sh send.sh' 2>&1 | tail -n 1`;
  sender.createRuntime();
  await sender.launch(['sh', '-c', script, layout.work, listen]);
}

export async function stopHelper(helper: Instance): Promise<void> {
  if (!(await helper.kill())) throw new Error(`process ${helper.pid} is still running after SIGKILL`);
  helper.clearRuntime();
}

export async function cancelCopy(server: MariadbServer): Promise<void> {
  if (!server.receiver.marks.has('primary')) return;
  await stopHelper(server.receiver);
  await discardIncoming(server);
}

export async function startCopy(server: MariadbServer, primary: string): Promise<void> {
  const { receiver, settings, layout } = server;
  const address = await server.instance.cluster.addressOf(primary);
  const source = `OPENSSL:${inSocat(address)}:${settings.copyPort},pf=ip${isIP(address) === 6 ? 6 : 4},connect-timeout=5,${tlsOptions(server)}`;
  receiver.createRuntime();
  receiver.marks.set('primary', primary);
  await receiver.launch(['sh', '-ec', receiveScript, layout.work, source, String(settings.copyPort)]);
}

export type Copy = { readonly primary: string } & (
  | { readonly state: 'running' | 'ready' }
  | { readonly state: 'failed'; readonly cause: string }
);

const transferOf = ({ instance }: MariadbServer): Attempt => ({
  kind: 'transfer',
  cause: lineageOf(parseGtids(instance.marks.get('primary-gtids') ?? '')),
});

export async function readCopy(server: MariadbServer): Promise<Copy | undefined> {
  const { receiver, layout } = server;
  const primary = receiver.marks.get('primary');
  if (primary === undefined) return undefined;
  if (receiver.pid !== undefined) return { primary, state: 'running' };
  if ((await namesIn(layout.work)).includes('ready')) return { primary, state: 'ready' };
  const last = receiver.marks.get('output')?.split('\n').at(-1);
  const cause = last && last !== transferring ? last.slice(0, causeLengthMax) : 'the copy was interrupted';
  const limit = await limitReached(server, transferOf(server));
  return { primary, state: 'failed', cause: limit === undefined ? cause : `${cause}; ${limit}` };
}

/** Only an attempt that has made the primary read its data counts against the limit. */
export async function retryCopy(server: MariadbServer, primary: string): Promise<void> {
  const { marks } = server.receiver;
  if (!marks.has('failed')) {
    if (marks.get('output')?.includes(transferring) === true) await countAttempt(server, transferOf(server));
    marks.set('failed', String(now()));
  }
  if (now() - Number(marks.get('failed')) >= retryMs && (await limitReached(server, transferOf(server))) === undefined)
    await startCopy(server, primary);
}

/** The GTID state of the copy that is ready. It has only its position, so the ends of earlier lineages come from the primary's state before it. */
export async function gtidsOfCopy({ instance, layout }: MariadbServer): Promise<string> {
  const position = parseGtids((await readOwnedFile(`${layout.work}/ready/.position`))?.split('\t')[2] ?? '');
  if (position.length === 0) throw new Error('the backup has no GTID position');
  return formatGtids(mergedState(parseGtids(instance.marks.get('primary-gtids') ?? ''), position));
}
