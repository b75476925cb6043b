/** Runs a function of `ocf:systole:pgsql` on every combination of facts, with the cluster, the disk and PostgreSQL held in variables. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const directory = join(import.meta.dirname, '../../agents/pgsql');
const files = ['decisions', 'nodes', 'eligibility', 'primary', 'synchronous'];

export const agentSource = files.map((file) => readFileSync(join(directory, `${file}.sh`), 'utf8')).join('\n');

/** A marker or flag is the variable of the same name. Changes are appended to `effects`. None of this starts a process. */
const fakes = `
self=n1 peer=n2 others=n2
effect() { effects="$effects $1"; }
variable() { case $1 in *-*) key=\${1%-*}_\${1#*-} ;; *) key=$1 ;; esac; }
is_marked() { variable "$1"; eval "[ \\"\\$$key\\" = yes ]"; }
mark() { variable "$1"; eval "$key=yes"; effect "+$1"; }
unmark() { for marker; do ! is_marked "$marker" || { eval "$key=no"; effect "-$marker"; }; done; }
has_flag() { is_marked "$@"; }
set_flag() { mark "$1"; waits_for=$2; }
read_awaited() { awaited=; [ "$sync" != yes ] || awaited=\${waits_for:-$others}; }
clear_flag() { unmark "$@"; }
read_statuses() { own_status=$own peer_status=$other watched=$others statuses=" n2=$other n3=$third"; read_awaited; [ "$cluster" != silent ]; }
crm_attribute() { [ "$cluster" != read-only ]; }
copies() {
  [ "$cluster" != read-only ] || return
  case $1,$2 in set-status,n2) other=$4; effect "peer=$4" ;; set-status,n3) third=$4; effect "third=$4" ;; esac
}
wait_until() { shift; "$@"; }
is_listed() { case " $2 " in *" $1 "*) ;; *) return 1 ;; esac; }
is_true() { [ "$1" = true ]; }
date() { :; }
note() { :; }
report_replication() { :; }
start_job() { :; }
stop_jobs() { :; }
discard_receipt() { :; }
review_slots() { :; }
disconnect_silent_standbys() { :; }
query_primary() { :; }
position() { echo 0; }
read_sender() { standby_end=-; eval "sender_state=\\$$1_stream"; }
reload_settings() { effect reload; }
`;

export type Domain = Readonly<Record<string, readonly string[]>>;
export type Case<Facts extends Domain> = { readonly [Name in keyof Facts]: Facts[Name][number] } & {
  readonly succeeds: boolean;
  readonly verdict: string;
  readonly effects: readonly string[];
};

/** `script` sees each fact as a variable. Its exit status, its verdict and its effects are the result. */
export function walk<Facts extends Domain>(source: string, facts: Facts, script: string): readonly Case<Facts>[] {
  const combinations = Object.entries(facts).reduce<readonly Readonly<Record<string, string>>[]>(
    (partial, [name, values]) => partial.flatMap((one) => values.map((value) => ({ ...one, [name]: value }))),
    [{}],
  );
  const calls = combinations.map((one) => {
    const assignments = Object.entries(one).map(([name, value]) => `${name}='${value}'`);
    return `${assignments.join(' ')} verdict=- effects= waits_for=; subject; echo "$? $verdict$effects"`;
  });
  const input = [source, fakes, `subject() {\n${script}\n}`, ...calls].join('\n');
  const lines = execFileSync('sh', ['-s'], { input, encoding: 'utf8' }).trimEnd().split('\n');
  if (lines.length !== combinations.length) throw new Error(`unexpected output: ${lines.slice(0, 3).join('\n')}`);
  return lines.map((line, index) => {
    const [status, verdict, ...effects] = line.split(' ');
    return { ...combinations[index], succeeds: status === '0', verdict, effects } as Case<Facts>;
  });
}
