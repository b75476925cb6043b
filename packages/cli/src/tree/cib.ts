/** The `cib` level: XML import and export, and shadow copies. */
import { any, type Level, one, optional } from '../interpreter/command-tree.ts';
import { importOptions } from '../options/configure.ts';

const cibCommands = () => import('../commands/cib/cib.ts');

export const cib: Level = {
  word: 'cib',
  summary: 'export and import the CIB, and manage shadow copies',
  children: [
    {
      word: 'export',
      summary: 'export the live CIB as Pacemaker XML',
      safety: 'read-only',
      arguments: [optional('FILE', 'file')],
      run: async (context, args) => (await cibCommands()).exportXml(context, args),
    },
    {
      word: 'import',
      summary: 'import a CIB in Pacemaker XML into the live configuration or a shadow copy',
      safety: { simulatedAs: 'import' },
      usage: ['[FILE] [--prune]', '--adopt FILE [--prune]', 'FILE NAME', 'TRANSITION [NAME]'],
      details:
        'With only FILE, replaces the live configuration. With NAME, creates a shadow copy and leaves the cluster ' +
        'unchanged.\n\n' +
        'With TRANSITION (a number, -1, last, a transition ID or a saved input file), creates a shadow copy of ' +
        'the policy engine input of that transition.',
      options: importOptions,
      arguments: [optional('[--adopt] FILE|TRANSITION', 'file'), optional('NAME', 'text')],
      run: async (context, args) => (await import('../commands/cib/import.ts')).importCopy(context, args),
    },
    {
      word: 'new',
      changesMachine: true,
      summary: 'create a shadow copy and switch to it',
      safety: 'shell-only',
      details:
        'The copy starts from the live configuration unless you specify "empty". Specify "force" to overwrite an ' +
        'existing copy.',
      arguments: [one('NAME', 'text'), any('empty|force', ['empty', 'force'])],
      run: async (context, args) => (await cibCommands()).create(context, args),
    },
    {
      word: 'use',
      summary: 'switch to a shadow copy, or to the live configuration if NAME is omitted',
      safety: 'shell-only',
      arguments: [optional('NAME', 'shadow')],
      run: async (context, args) => (await cibCommands()).use(context, args),
    },
    {
      word: 'list',
      summary: 'list shadow copies',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await cibCommands()).list(context),
    },
    {
      word: 'diff',
      answers: true,
      summary: 'compare a shadow copy with the live configuration, or compare two files',
      safety: 'read-only',
      arguments: [any('NAME|FILE', 'shadow')],
      run: async (context, args) => (await cibCommands()).compare(context, args),
    },
    {
      word: 'commit',
      summary: 'apply a shadow copy to the cluster',
      safety: { simulatedAs: 'import' },
      arguments: [optional('NAME', 'shadow')],
      run: async (context, args) => (await cibCommands()).commitShadow(context, args),
    },
    {
      word: 'reset',
      changesMachine: true,
      summary: 'reset a shadow copy to the live configuration',
      safety: 'shell-only',
      arguments: [one('NAME', 'shadow')],
      run: async (context, args) => (await cibCommands()).reset(context, args),
    },
    {
      word: 'delete',
      changesMachine: true,
      summary: 'delete a shadow copy',
      safety: 'shell-only',
      arguments: [one('NAME', 'shadow')],
      run: async (context, args) => (await cibCommands()).remove(context, args),
    },
  ],
};
