import { cacheLife, cacheTag } from 'next/cache';

export function generateStaticParams() {
  return [{ id: '1' }, { id: '2' }];
}

async function loadProduct(id) {
  'use cache';
  cacheTag(`product-${id}`);
  cacheLife('max');
  return { id, loadedAt: Date.now() }; // a real application reads its database here
}

export default async function Page({ params }) {
  const { id, loadedAt } = await loadProduct((await params).id);
  return <p>{`Product ${id}, loaded at ${loadedAt}`}</p>;
}
