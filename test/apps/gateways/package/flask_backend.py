import sys

from flask import Flask, redirect, url_for

app = Flask(__name__)


@app.get("/items/")
def items():
    return "items"


@app.get("/old")
def old():
    return redirect(url_for("items"))


app.run(host="127.0.0.1", port=int(sys.argv[1]))
