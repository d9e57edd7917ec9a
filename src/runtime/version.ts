/** The package version. Matches `package.json`. */
export const VERSION = '3.0.0';
