/** The `alert` level. */
import { type Level, optional } from '../interpreter/command-tree.ts';

export const alert: Level = {
  word: 'alert',
  summary: 'test alert delivery (define alerts with configure alert)',
  children: [
    {
      word: 'test',
      answers: true,
      summary: 'send a test notification from this node to the recipients of one alert or all alerts',
      safety: 'harmless',
      arguments: [optional('ALERT', 'id')],
      run: async (context, args) => await (await import('../commands/alert.ts')).testAlerts(context, args),
    },
  ],
};
