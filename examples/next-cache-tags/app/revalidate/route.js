import { revalidateTag } from 'next/cache';

/** A webhook: `POST /revalidate?tag=product-1`, with REVALIDATE_TOKEN as its bearer token. */
export function POST(request) {
  const token = process.env.REVALIDATE_TOKEN;
  if (!token || request.headers.get('authorization') !== `Bearer ${token}`) {
    return new Response(null, { status: 401 });
  }
  const tag = request.nextUrl.searchParams.get('tag');
  if (!tag) return new Response(null, { status: 400 });
  revalidateTag(tag, { expire: 0 });
  return new Response(null, { status: 204 });
}
