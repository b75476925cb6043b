/** Translates the command lines of check and notify scripts. keepalived runs them without a shell. */
import { malformed } from '../report.ts';
import type { Directive } from './syntax.ts';

/** Quotes a word so that no shell interprets it. */
export const shellWord = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;

/** The program and its arguments. */
export function commandWords(directive: Directive): readonly string[] {
  const { value, report } = directive;
  const raw = [...value.matchAll(/(?:'[^']*'|"[^"]*"|\\.|\S)+/g)].map(([word]) => word);
  if (raw.some((word) => /^(?:\|\|?|&&?|;|\d?[<>].*)$/.test(word))) {
    report.add(
      'known',
      directive,
      'keepalived 2 passes shell operators to the program as arguments, and so does the import; if you need a shell, move the command into a script',
    );
  }
  return raw.map((word) => word.replaceAll(/'([^']*)'|"([^"]*)"|\\(.)/g, '$1$2$3'));
}

export const shellLine = (words: readonly string[]): string => words.map(shellWord).join(' ');

/** The command of a directive that takes no user name, such as `script`. */
export function onlyCommand(directive: Directive): readonly string[] {
  if (directive.args.length > 1) {
    directive.report.add(
      'different',
      directive,
      'keepalived ignores arguments outside the quotes, and so does the import; to pass them, quote the whole command',
    );
  }
  return commandWords(directive);
}

/**
 * The user that a script runs as, or undefined for root.
 *
 * @param own The script's own `USER [GROUP]`.
 */
export function scriptUser(script: Directive, own: readonly string[], globals: Directive): string | undefined {
  const [user, group] = own.length > 0 ? own : (globals.get('script_user')?.args ?? []);
  if (user === undefined) {
    script.report.add(
      'known',
      script,
      'this script runs as root; keepalived uses the account keepalived_script if it exists, so in that case add user=keepalived_script',
    );
  } else if (group !== undefined && group !== user) {
    script.report.add(
      'different',
      script,
      `this script runs with the groups of the user ${user}, not with the group ${group}`,
    );
  }
  return user === 'root' ? undefined : user;
}

/** The `USER [GROUP]` that may follow the command of a notify script. */
export function userAfter(script: Directive): readonly string[] {
  const names = script.args.slice(1);
  if (names.length > 2 || !names.every((name) => /^[A-Za-z_][\w.-]*$/.test(name))) {
    throw malformed(
      script,
      `${script.keyword}: the words after the script must be a user and a group; to pass arguments, quote the whole command`,
    );
  }
  if (names.length > 0 && !/\s/.test(script.value) && names[0] !== 'root') {
    script.report.add(
      'known',
      script,
      `"${names[0]}" is the user that runs the script, as in keepalived; if it is meant as an argument, quote the whole command`,
    );
  }
  return names;
}
