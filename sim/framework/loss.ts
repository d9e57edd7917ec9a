/** The link settings of a path that loses packets as a real one does: those of UDP and of TCP alike. */
export function losing(rate: number): { lossRate: number; streamLossRate: number } {
  return { lossRate: rate, streamLossRate: rate };
}
