/**
 * Some released metrics break Prometheus's naming rules: times in milliseconds, and gauges that end in `_total`. They are still
 * served by default, beside their replacements.
 */

const deprecatedLine =
  /^(?:# (?:HELP|TYPE) )?(?:systole_\w+_milliseconds|systole_(?:transitions|messaging|host)_total|nodejs_active_\w+_total)[ {].*\n?/gm;

/** Removes the deprecated metrics from the exposition text if the query parameter `deprecated` is `false`. */
export const selectMetrics = (text: string, deprecated: string | undefined): string =>
  deprecated === 'false' ? text.replaceAll(deprecatedLine, '') : text;
