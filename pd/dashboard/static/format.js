// Numbers and keys as text.

const MAX_KEY_BYTES = 80;
const numbers = new Intl.NumberFormat("en-US");

/** @type {(n: number) => string} */
export const number = (n) => numbers.format(n);

/** @type {(n: number, noun: string) => string} */
export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;

/** @type {<T>(items: T[], value: (item: T) => number) => number} */
export const sum = (items, value) => items.reduce((total, item) => total + value(item), 0);

/**
 * @param {number} n
 * @returns {string} Such as "1.5 GiB".
 */
export function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
  let unit = 0;
  for (; n >= 1024 && unit < units.length - 1; unit++) n /= 1024;
  return `${n.toFixed(unit > 0 && n < 10 ? 1 : 0)} ${units[unit]}`;
}

/**
 * @param {number} seconds
 * @returns {string} Such as "12 min".
 */
export function duration(seconds) {
  if (seconds < 120) return `${Math.max(0, Math.round(seconds))} s`;
  if (seconds < 2 * 3600) return `${Math.round(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} h`;
  return count(Math.round(seconds / 86400), "day");
}

/**
 * @param {string} hex
 * @returns {string} Printable ASCII as it is; other bytes, and the backslash, as \xNN.
 */
export function key(hex) {
  const text = hex.slice(0, 2 * MAX_KEY_BYTES).replace(/../g, (pair) => {
    const char = String.fromCharCode(parseInt(pair, 16));
    return char >= " " && char <= "~" && char !== "\\" ? char : `\\x${pair}`;
  });
  return hex.length > 2 * MAX_KEY_BYTES ? `${text}…` : text;
}
