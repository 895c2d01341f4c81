"""HAProxy and nginx with the configurations of docs/operations/load-balancers.md.

Each function writes its files to [folder] and returns the command of the master process.
[routes] is {port on [host]: the three nodes' "host:port"}.
"""

import pathlib

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/operations/load-balancers.md"


def documented(proxy, host, routes):
    text = ""
    for port, nodes in routes.items():
        block = PAGE.read_text().split(f"```{proxy}\n")[1].split("```")[0]
        block = block.replace("9095", str(port)).replace("0.0.0.0", host)
        for i, node in enumerate(nodes, 1):
            block = block.replace(f"node{i}:{port}", node)
        text += block
    return text


def nginx(folder, host, routes):
    text = "daemon off; pid nginx.pid; events {} http { access_log off;"
    for kind in "client_body", "proxy", "fastcgi", "uwsgi", "scgi":
        text += f"{kind}_temp_path {kind};"
    (folder / "nginx.conf").write_text(text + documented("nginx", host, routes) + "}")
    return ["/usr/sbin/nginx", "-p", folder, "-e", "nginx.log", "-c", "nginx.conf"]


def haproxy(folder, host, routes):
    path = folder / "haproxy.conf"
    path.write_text("global\nmaxconn 400\n" + documented("haproxy", host, routes))
    return ["/usr/sbin/haproxy", "-W", "-f", path]
