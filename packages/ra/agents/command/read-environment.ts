/** Converts the environment file on standard input to shell commands. Warnings never quote a line, which may hold a secret. */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { literalValue, parseCommandEnvironment } from '../../src/environment-file.ts';

const warn = (line: number, text: string): void =>
  void process.stderr.write(`warning: line ${line} of the environment file ${text}\n`);

// Latin-1 preserves every byte, whatever the file's encoding is.
const { assignments, ignored } = parseCommandEnvironment(readFileSync(0, 'latin1').replace(/^\u00EF\u00BB\u00BF/, ''));
for (const { line } of ignored)
  warn(line, 'is ignored: expected NAME=VALUE, with only letters, digits and _ in the name');
const commands = assignments.map((assignment) => {
  const { line, name, quoting } = assignment;
  const value = literalValue(assignment);
  if (quoting === 'unbalanced') warn(line, 'has unbalanced quotes, so its value is taken literally');
  else if (value !== assignment.value)
    warn(
      line,
      'has a backslash that systemd would remove, but Systole keeps; put the value in single quotes, without escapes',
    );
  return `export ${name}='${value.replaceAll("'", String.raw`'\''`)}'\n`;
});
process.stdout.write(commands.join(''), 'latin1');
