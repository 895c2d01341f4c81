"""HAProxy and nginx with the configurations of docs/operations/sizing.md.

Each function writes its files to [folder] and returns the command of the master process.
[routes] is {port on [host]: the three nodes' "host:port"}.
"""

import pathlib
import re

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/operations/sizing.md"


def code_blocks(language):
    """The texts of the page's fenced blocks in this language."""
    return re.findall(f"```{language}\n(.*?)```", PAGE.read_text(), re.S)


def documented(proxy, host, routes):
    """The page's first configuration for [proxy], once for each route, with its addresses."""
    text = ""
    for port, nodes in routes.items():
        block = code_blocks(proxy)[0]
        block = block.replace("9095", str(port)).replace("0.0.0.0", host)
        for i, node in enumerate(nodes, 1):
            block = block.replace(f"node{i}:{port}", node)
        text += block
    return text


def nginx(folder, host, routes):
    text = "daemon off; pid nginx.pid; events {} http {"
    for kind in "client_body", "proxy", "fastcgi", "uwsgi", "scgi":
        text += f"{kind}_temp_path {kind};"
    (folder / "nginx.conf").write_text(text + documented("nginx", host, routes) + "}")
    return ["/usr/sbin/nginx", "-p", folder, "-e", "nginx.log", "-c", "nginx.conf"]


def haproxy_command(folder, text, connections=400):
    path = folder / "haproxy.conf"
    path.write_text(f"global\nmaxconn {connections}\n{text}")
    return ["/usr/sbin/haproxy", "-W", "-f", path]


def haproxy(folder, host, routes):
    return haproxy_command(folder, documented("haproxy", host, routes))


def gateway_haproxy(folder, host, first_port, nodes, is_patient=False):
    """Balances the ports from [first_port] on among those of the GatewayCluster [nodes].
    If [is_patient], no stall of a busy machine ejects a node."""
    text = code_blocks("haproxy")[1]  # the first one is for workers
    if is_patient:
        text = text.replace("inter 1s", "inter 10m")
    last_port = first_port + nodes.SLOTS - 1
    text = text.replace("0.0.0.0:19200-19299", f"{host}:{first_port}-{last_port}")
    for i in nodes.ids:
        # With a sign, HAProxy adds the number to the port that the client has dialled.
        address = f"127.0.0.1:{nodes.first_ports[i] - first_port:+}"
        text = text.replace(f"node{i} port 9094", f"{address} port {nodes.admin_ports[i]}")
    return haproxy_command(folder, text, connections=1000)
