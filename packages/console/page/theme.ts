/** The colour theme. It follows the operating system unless the user has chosen one in this browser. */

const storageKey = 'systole-theme';

/** `light`, `dark`, or empty for the system's. */
export const storedTheme = (): string => localStorage.getItem(storageKey) ?? '';

export function applyStoredTheme(): void {
  document.documentElement.style.colorScheme = storedTheme();
}

export function setTheme(theme: string): void {
  localStorage.setItem(storageKey, theme);
  applyStoredTheme();
}
