import sys

import uvicorn
from starlette.applications import Starlette
from starlette.responses import PlainTextResponse, RedirectResponse
from starlette.routing import Route


async def items(request):
    return PlainTextResponse("items")


async def old(request):
    return RedirectResponse(request.url_for("items"))


app = Starlette(routes=[Route("/items/", items), Route("/old", old)])
uvicorn.run(app, host="127.0.0.1", port=int(sys.argv[1]), root_path="".join(sys.argv[2:]))
