/**
 * A set of nonces, each represented by six of its random bytes.
 *
 * Every packet adds one. A `Set` of tens of thousands of numbers is several times slower, because each
 * number is allocated separately. This is a hash table in one typed array, indexed by the low bits,
 * with linear probing and a load factor of at most one half.
 */
export class NonceSet {
  #places = new Float64Array(LEAST_PLACES);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(nonce: number): boolean {
    return this.#places[this.#placeOf(nonce + 1)] !== FREE;
  }

  /** @param nonce - an integer from 0 to 2^48 - 1 @returns whether it is new */
  add(nonce: number): boolean {
    const place = this.#placeOf(nonce + 1);
    if (this.#places[place] !== FREE) return false;
    this.#places[place] = nonce + 1;
    this.#size += 1;
    if (this.#size * 2 > this.#places.length) this.#grow();
    return true;
  }

  /** Returns the slot that holds the value, or the free slot where it belongs. */
  #placeOf(value: number): number {
    const places = this.#places;
    const last = places.length - 1;
    let place = value & last;
    while (places[place] !== FREE && places[place] !== value) place = (place + 1) & last;
    return place;
  }

  #grow(): void {
    const before = this.#places;
    this.#places = new Float64Array(before.length * 2);
    for (const value of before) if (value !== FREE) this.#places[this.#placeOf(value)] = value;
  }
}

const FREE = 0;
/** The capacity must always be a power of two. */
const LEAST_PLACES = 64;
