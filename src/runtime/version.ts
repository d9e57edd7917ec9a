/** The package version. Matches `package.json`. */
export const VERSION = '1.9.0';
