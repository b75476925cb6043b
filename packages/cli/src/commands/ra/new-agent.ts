/** `systole ra new FILE`: writes a working agent or init script to start from. */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { sh, SystoleError } from '@systole/kernel';
import { renderAgent } from '@systole/ra';
import { newAgentOptions } from '../../options/agents.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { agentPlaces } from '../../host/installed-agents.ts';

export function newAgent(context: Context, args: readonly string[]): void {
  const { values, positionals } = readCommandOptions(args, newAgentOptions, { allowPositionals: true });
  const { lsb = false, python = false, promotable: isPromotable = false } = values;
  const [file = ''] = positionals;
  const [path, name] = [resolve(file), basename(file)];
  if (positionals.length !== 1 || !/^[a-z_][\w.-]*$/i.test(name))
    throw new UsageError('expected one file name of letters, digits, dots and hyphens, as in: systole ra new mydaemon');
  if (lsb && (python || isPromotable)) throw new UsageError('--lsb cannot be combined with --python or --promotable');

  const template = lsb ? 'lsb' : python ? 'python' : 'shell';
  const templates = join(agentPlaces().own, '../templates');
  const text = renderAgent({ name, template, isPromotable }, (part) => readFileSync(join(templates, part), 'utf8'));
  try {
    writeFileSync(path, text, { mode: 0o755, flag: 'wx' });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST')
      throw new SystoleError('refused', `${path} already exists; remove it or choose another name`);
    throw new SystoleError('failed', `cannot write ${path}: ${message}`, { cause: error });
  }

  const [agent, directory] = lsb
    ? [`lsb:${name}`, '/etc/init.d']
    : [`ocf:local:${name}`, '/usr/lib/ocf/resource.d/local'];
  const primitive = `primitive ${name} ${agent} op monitor interval=10s`;
  const statements = isPromotable
    ? [`${primitive} op monitor interval=9s role=Promoted`, `clone ${name}-clone ${name} meta promotable=true`]
    : [primitive];
  context.answer({ path, agent }, () =>
    [
      `Created ${path}, which runs /usr/local/bin/${name}. Edit it, then test it:`,
      sh`  systole ra test ${path}` + (isPromotable ? ' promotable=true' : ''),
      'Install it on every node:',
      sh`  install -D -t ${directory} ${path}`,
      'Add the resource:',
      ...statements.map((statement) => `  systole configure ${statement}`),
    ].join('\n'),
  );
}
