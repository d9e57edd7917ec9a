/** The package version. Matches `package.json`. */
export const VERSION = '4.0.0';
